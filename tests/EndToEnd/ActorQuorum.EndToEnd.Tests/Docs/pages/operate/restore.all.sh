# shellcheck shell=bash
one_node
aq put greeting hello --timeout 60s
aq snapshot save backup.snap
stop n1
rm -r data
cp config/cluster.conf .
add_join cluster.conf
for name in n1 n2 n3; do run "-n $name" 'n1, n2, n3'; done
nodes n1 n2 n3
when_ready aq get greeting
expect hello

# A member of the restored cluster rejoins with an empty disk.
eventually aq health
stop n3
rm -r data/n3
when_ready can_write
nodes n3
