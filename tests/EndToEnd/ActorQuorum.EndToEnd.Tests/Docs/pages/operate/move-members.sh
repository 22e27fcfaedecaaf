# shellcheck shell=bash
sed -i -E 's/127.0.0.1:(710|239)([123])/10.0.0.\2:\11/g' cluster.conf
echo 'actorquorum.election.timeout = 1s' >>cluster.conf
aq certs -c cluster.conf >step.log
add_printed_tls_settings
export AQ_ENDPOINTS=10.0.0.1:2391,10.0.0.2:2391 AQ_CACERT=certs/ca.crt AQ_CERT=certs/user-root.crt AQ_KEY=certs/user-root.key
update_member() { when_settled aq member update "$@" && cat change.log; }
replace 'aq member update' update_member
nodes n1 n2 n3
aq put greeting hello --timeout 60s
echo 'actorquorum.cluster.join = ["10.0.0.1:2391", "10.0.0.2:2391", "10.0.0.3:2391"]' >>cluster.conf
stop n3
aq get greeting --timeout 60s
run 'update_member n3'
cat hocon-1 >>cluster.conf
sed -i '/cluster.join =/s/10.0.0.3/10.0.0.4/' cluster.conf
start 'aq run' n3 'follows|is the leader'
await n3 'serving clients'
when_ready aq get greeting --endpoints 10.0.0.4:2391
eventually aq health --endpoints 10.0.0.4:2391
run 'aq health'

stop n1 n2 n3
ip address flush dev eth0
for i in 1 2 3; do ip address add 10.1.0.$i/24 dev eth0; done
cat hocon-2 >>cluster.conf
sed -i '/cluster.join =/{s/10.0.0.4/10.0.0.3/;s/10.0.0/10.1.0/g}' cluster.conf
before 'aq run'
for name in n2 n3; do spawn $name "aq run -c cluster.conf -n $name"; done
start 'aq run' n1 'is 10.1.0.1:7101 in the configuration, but 10.0.0.1:7101 in the stored members'
ready n1 n2 n3
before 'aq members'
for name in n1 n2 n3; do await $name 'now match the stored members'; done
run 'aq members' 10.1.0.3:7101
stop n1 n2 n3
sed -i /peers.dial/d cluster.conf
nodes n1 n3
when_ready aq get greeting
expect hello
