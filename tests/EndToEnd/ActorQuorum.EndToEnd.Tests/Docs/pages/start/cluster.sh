# shellcheck shell=bash
cp hocon-1 cluster.conf
steady_leader cluster.conf
run 'aq certs'
cat hocon-2 >>cluster.conf
for name in n2 n3; do spawn $name "aq run -c cluster.conf -n $name"; done
start 'aq run' n1 'serving clients'
ready n1 n2 n3
before 'aq health'
eventually aq health
replace 'greeting hello' 'greeting hello --timeout 60s'
run 'aq put'

# With the last setting, a member rejoins with an empty disk.
cat hocon-3 >>cluster.conf
cp hocon-4 n1.conf
stop n1
rm -r data/n1
nodes n1
when_ready aq get greeting --endpoints 10.0.0.1:2391
expect hello
