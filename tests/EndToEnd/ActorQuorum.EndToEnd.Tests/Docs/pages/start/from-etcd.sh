# shellcheck shell=bash
command -v etcd >/dev/null || { echo 'skip (etcd is not installed): the whole page'; exit; }
spawn etcd 'etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379'
when_ready etcdctl put greeting hello
run 'snapshot save'
kill "$(pid etcd)"
wait "$(pid etcd)" || true
run 'snapshot status' 'keys +1'
for name in n1 n2 n3; do start "aq run -c $name" $name 'serving clients'; done
when_ready etcdctl --endpoints 127.0.0.1:2393 get greeting
expect hello
when_ready etcdctl --endpoints 127.0.0.1:2391 get greeting
