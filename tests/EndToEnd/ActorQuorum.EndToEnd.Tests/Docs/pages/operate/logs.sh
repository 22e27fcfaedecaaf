# shellcheck shell=bash
# aq accepts the line for Serilog too.
cat hocon-1 hocon-3 >logged.conf
start 'aq run' n1 '→ Leader'
stop n1
run csharp-1 '→ "?Leader'
