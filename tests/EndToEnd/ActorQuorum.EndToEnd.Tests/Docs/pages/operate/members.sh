# shellcheck shell=bash
cp hocon-1 n4.conf
steady_leader cluster.conf n4.conf
change_members() { when_settled aq member "$@" && cat change.log; }
replace 'aq member ' 'change_members '
nodes n1 n2 n3
eventually aq health
start 'aq run' n4 'follows|is the leader'
eventually has_no_learner
run 'remove n4'
stop n1 n2 n3 n4
rm -r data/n4
(timeout 60 aq run -c n4.conf || true) |& grep 'n4 cannot join' || fail 'n4 starts without its cluster'
