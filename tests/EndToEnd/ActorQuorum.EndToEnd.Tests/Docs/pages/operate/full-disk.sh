# shellcheck shell=bash
echo 'actorquorum.storage.disk-quota = 1MiB' >>cluster.conf
one_node
when_ready can_write
for i in {1..20}; do head -c 100000 /dev/zero | tr '\0' x | etcdctl --endpoints 127.0.0.1:2391 put "reports/$i" || break; done
await n1 no-space
fails 'aq put' 'disk-quota'
run 'aq del'
eventually can_write
run 'aq get'
replace 'compact 15' "compact $(grep -oP '"revision": *"?\K[0-9]+' step.log)"
