# shellcheck shell=bash
steady_leader cluster.conf
nodes n1 n2 n3
aq put greeting hello --timeout 60s
for port in 2391 2392; do when_ready aq get greeting --endpoints 127.0.0.1:$port; done

# n2 keeps its data, so that the step with `aq reset` has something to delete.
stop n1 n2 n3
rm -r data/n3
# The answer is typed after the prompt, so that the terminal shows it there.
answer_no() { { eventually has_printed step 'Continue' >&2; echo n; } | script -qec "$*" /dev/null; }
replace 'aq recover' 'answer_no aq recover'
fails 'aq recover' 'Nothing was changed'
replace 'answer_no ' ''
cat hocon-1 >>cluster.conf
start 'aq run' n1 'serving clients'
when_ready can_write
run 'aq reset'

# The page links to restore.md for these steps.
when_settled aq member add n2=127.0.0.1:7102,127.0.0.1:2392 n3=127.0.0.1:7103,127.0.0.1:2393
nodes n2 n3
eventually has_no_learner
