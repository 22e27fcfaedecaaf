# shellcheck shell=bash
one_node
when_ready aq put greeting hello
aq snapshot save backup.snap
cp hocon-1 drill.conf
start 'aq run' drill '→ Leader'
when_ready aq get greeting --endpoints 127.0.0.1:2399
