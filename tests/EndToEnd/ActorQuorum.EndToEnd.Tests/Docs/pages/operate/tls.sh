# shellcheck shell=bash
steady_leader cluster.conf
run 'aq certs'
cat hocon-1 >>cluster.conf
for name in n2 n3; do spawn $name "aq run -c cluster.conf -n $name"; done
start 'aq run' n1 'serving clients'
before 'aq health'
eventually aq health
