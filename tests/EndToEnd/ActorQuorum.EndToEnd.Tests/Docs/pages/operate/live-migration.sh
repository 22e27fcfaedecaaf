# shellcheck shell=bash
command -v etcd >/dev/null || { echo 'skip (etcd is not installed): the whole page'; exit; }
spawn etcd 'etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379'
one_node
when_ready etcdctl put greeting hello
when_ready etcdctl lease grant 3600
etcdctl put session open --lease "$(cut -d ' ' -f 2 step.log)"
start 'aq mirror' mirror ' 0 behind'
stop mirror
