# shellcheck shell=bash
aq certs -c cluster.conf >step.log
add_printed_tls_settings
export AQ_CACERT=certs/ca.crt AQ_CERT=certs/user-root.crt AQ_KEY=certs/user-root.key
one_node
when_ready aq get greeting
aq user add root:secret --timeout 60s
aq user grant-role root root
aq role add shop
aq role grant shop readwrite shop/ --prefix
aq auth enable
run 'aq put'
! aq put color red --cert certs/user-bob.crt --key certs/user-bob.key || fail 'bob can write outside his prefix'
