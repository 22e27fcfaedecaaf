. "$(dirname "$0")/common.sh"

as() { run --user "$@"; }

run auth enable
run user add root:secret
run user add root:secret
run user add ann:pass
run user add :pass
run user add bob --no-password
run user list
run role add reader
run role add reader
run role grant-permission reader read u/ --prefix
run role grant-permission reader readwrite u/own
run role grant-permission reader write u/from --from-key
run role grant-permission nobody read u/
run role get reader
run role get nobody
run user grant-role ann reader
run user grant-role ann nobody
run user grant-role nobody reader
run user get ann
run user get ann --detail
run user get nobody
run role list
run put u/a 1

run user grant-role root root
run auth enable
run get u/a
as ann:pass get u/a
as ann:pass put u/own 1
as ann:pass put u/a 2
as ann:pass get other
as ann:pass get u/ --prefix
as ann:pass del u/own
as ann:wrong get u/a
as nobody:x get u/a
as ann:pass user list
as root:secret put other 1
as root:secret role revoke-permission reader u/ --prefix
as ann:pass get u/a
as root:secret user revoke-role ann reader
as root:secret user revoke-role ann reader
as ann:pass put u/own 1
echo '$ etcdctl user passwd ann'
echo new | ctl --user root:secret user passwd ann --interactive=false 2>&1 | plain
as ann:new get u/own
as root:secret user delete root
as root:secret role delete root
as root:secret auth disable
run user delete ann
run user delete ann
run role delete reader
run role delete reader
run get u/a
run --user ann:new get u/a
