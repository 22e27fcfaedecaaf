# shellcheck shell=bash
command -v etcd >/dev/null || { echo 'skip (etcd is not installed): the whole page'; exit; }
# Before etcd 3.5, etcdctl restores snapshots.
command -v etcdutl >/dev/null || replace etcdutl etcdctl
one_node
when_ready aq put greeting hello
run 'snapshot restore'
spawn etcd 'etcd --name a --listen-peer-urls http://10.0.0.1:2380'
when_ready etcdctl get greeting
expect hello
aq user add root:secret --timeout 60s
rm backup.snap
aq snapshot save backup.snap
