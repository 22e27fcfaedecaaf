# shellcheck shell=bash
cp hocon-1 cluster.conf
steady_leader cluster.conf
for name in n1 n2 n3; do start "-n $name" $name 'serving clients'; done
eventually aq health
replace 'greeting hello' 'greeting hello --timeout 60s'
