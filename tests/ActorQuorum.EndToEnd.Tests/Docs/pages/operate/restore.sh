# shellcheck shell=bash
steady_leader cluster.conf
nodes n1 n2 n3
when_ready aq put greeting hello
aq snapshot save backup.snap
when_ready aq del greeting
run 'snapshot status'
stop n1 n2 n3
cat hocon-1 >>cluster.conf
start 'aq run' n1 '→ Leader'
when_ready can_write
for name in n2 n3; do start "-n $name" $name 'follows|is the leader'; done
eventually has_no_learner
