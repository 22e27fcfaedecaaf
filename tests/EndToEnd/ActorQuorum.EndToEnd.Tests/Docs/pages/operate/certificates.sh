# shellcheck shell=bash
steady_leader cluster.conf
aq certs -c cluster.conf >step.log
add_printed_tls_settings
aq certs --user bob
export AQ_CACERT=certs/ca.crt AQ_CERT=certs/user-root.crt AQ_KEY=certs/user-root.key
nodes n1 n2 n3
run 'aq certs'
presents_new_certificate() { openssl s_client -connect 127.0.0.1:2391 | openssl x509 | cmp - certs/n1.crt; }
eventually presents_new_certificate

cp ini-1 ca.cnf
run -gencrl
cat hocon-1 >>cluster.conf
stop n1 n2 n3
nodes n1 n2 n3
when_ready aq get greeting --cert certs/user-bob.crt --key certs/user-bob.key
run -gencrl
rejects_bob() { ! curl --cacert certs/ca.crt --cert certs/user-bob.crt --key certs/user-bob.key "https://127.0.0.1:$1/version"; }
for port in 2391 2392 2393; do eventually rejects_bob $port; done
fails 'aq get' 'cannot connect'
when_ready aq get greeting
