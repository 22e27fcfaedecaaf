# shellcheck shell=bash
aq certs -c cluster.conf >step.log
add_printed_tls_settings
aq certs --user shop
one_node
as_root() { aq "$@" --timeout 60s --cacert certs/ca.crt --cert certs/user-root.crt --key certs/user-root.key; }
as_root user add root --no-password
as_root user grant-role root root
as_root user add shop --no-password
as_root role add shop
as_root role grant shop readwrite shop/ --prefix
as_root user grant-role shop shop
as_root auth enable
run csharp-1
