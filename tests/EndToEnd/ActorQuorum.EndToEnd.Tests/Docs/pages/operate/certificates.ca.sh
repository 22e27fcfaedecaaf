# shellcheck shell=bash
steady_leader cluster.conf
aq certs -c cluster.conf >step.log
add_printed_tls_settings
export AQ_CACERT=certs/ca.crt AQ_CERT=certs/user-root.crt AQ_KEY=certs/user-root.key
nodes n1 n2 n3
for text in 'cat new-certs' 'cp new-certs/n' 'cp new-certs/ca'; do
  run "$text"
  eventually aq health
done
run 'aq health'

# A restart makes new connections between the members.
stop n3
nodes n3
eventually aq health
