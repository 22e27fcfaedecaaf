# shellcheck shell=bash
one_node
aq put greeting hello --timeout 60s
aq snapshot save backup.snap
cp hocon-1 drill.conf
start 'aq run' drill '→ Leader'
when_ready aq get greeting --endpoints 127.0.0.1:2399
