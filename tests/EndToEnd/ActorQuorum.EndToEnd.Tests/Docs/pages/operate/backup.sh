# shellcheck shell=bash
steady_leader cluster.conf
nodes n1 n2 n3
aq put greeting hello --timeout 60s
before 'aq run'
stop n1
cat hocon-1 >>cluster.conf
start 'aq run' n1 'serving clients'
eventually compgen -G 'backups/*.snap'
