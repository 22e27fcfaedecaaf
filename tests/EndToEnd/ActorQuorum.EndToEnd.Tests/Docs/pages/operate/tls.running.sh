# shellcheck shell=bash
steady_leader cluster.conf
nodes n1 n2 n3
aq put greeting hello --timeout 60s
eventually aq health
aq certs -c cluster.conf >step.log
add_printed_tls_settings
cat hocon-1 >>cluster.conf
run 'config check'

# Plaintext clients are served after each restart, although only by the members that form the majority.
for name in n1 n2 n3; do
  stop $name
  start "aq run -c cluster.conf -n $name" $name 'serving clients'
  aq put restarted $name --timeout 60s
done
eventually aq health
run 'aq get'

sed -i '/allow-plain/d; s/= optional/= required/' cluster.conf
for name in n1 n2 n3; do
  stop $name
  nodes $name
  eventually aq health
done
fails curl 'requires TLS'
