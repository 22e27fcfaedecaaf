# shellcheck shell=bash
delete_all() { curl -s -o /dev/null -w '%{http_code}' -H 'Host: 127.0.0.1:2391' "$1" -d '{"key":"AA==","range_end":"AA=="}' || true; }

cp json-1 appsettings.json
start csharp-1 app 'Application started'
eventually curl 127.0.0.1:5000/ready
curl 127.0.0.1:5000/leader
run /greeting hello
etcdctl --endpoints 127.0.0.1:2391 put greeting hello
curl 127.0.0.1:2391/v3/kv/range -d '{"key":"Z3JlZXRpbmc="}' | grep aGVsbG8= || fail 'the client port does not serve JSON'
[ "$(delete_all 127.0.0.1:5000/v3/kv/deleterange)" = 404 ] || fail 'the web port serves the API'
stop app
rm -r data appsettings.json

start csharp-2 app 'Application started'
stop app
rm -r data

cp json-1 appsettings.json
HOME=$PWD start csharp-3 app 'Application started'
for path in v3 quorum/v3; do
  [[ $(delete_all "127.0.0.1:5000/$path/kv/deleterange") == @(302|401) ]] || fail "/$path needs no authorization"
done
