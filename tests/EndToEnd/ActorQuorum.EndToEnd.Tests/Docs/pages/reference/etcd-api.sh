# shellcheck shell=bash
one_node
echo 'resolve quorum.example:2391:127.0.0.1' >>.curlrc
fails quorum.example 'does not know the host name'
for user in root:secret alice:apple; do
  etcdctl --endpoints 127.0.0.1:2391 user add "$user"
  etcdctl --endpoints 127.0.0.1:2391 user grant-role "${user%:*}" root
done
etcdctl --endpoints 127.0.0.1:2391 auth enable
run authenticate
replace 'mU3v…' "$(grep -oP '"token": *"\K[^"]+' step.log)"
