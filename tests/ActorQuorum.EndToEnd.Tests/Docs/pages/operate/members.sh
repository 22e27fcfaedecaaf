# shellcheck shell=bash
cp hocon-1 n4.conf
steady_leader cluster.conf n4.conf
nodes n1 n2 n3
eventually aq health
start 'aq run' n4 'follows|is the leader'
eventually has_no_learner
replace 'aq member remove n4' 'when_settled aq member remove n4 && cat change.log'
run 'member remove'
stop n1 n2 n3 n4
rm -r data/n4
(timeout 60 aq run -c n4.conf || true) |& grep 'n4 cannot join' || fail 'n4 starts without its cluster'
