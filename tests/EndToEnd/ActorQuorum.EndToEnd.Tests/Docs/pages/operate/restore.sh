# shellcheck shell=bash
steady_leader cluster.conf
change_members() { when_settled aq member "$@" && cat change.log; }
replace 'aq member ' 'change_members '
nodes n1 n2 n3
aq put greeting hello --timeout 60s
aq snapshot save backup.snap
aq del greeting --timeout 60s
run 'snapshot status'
stop n1 n2 n3
cat hocon-1 >>cluster.conf
start 'aq run' n1 '→ Leader'
when_ready can_write
for name in n2 n3; do start "-n $name" $name 'follows|is the leader'; done
eventually has_no_learner
