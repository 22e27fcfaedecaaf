# shellcheck shell=bash
cp hocon-1 logged.conf
start 'aq run' n1 '→ Leader'
stop n1
run csharp-1 '→ "?Leader'
