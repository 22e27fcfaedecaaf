# shellcheck shell=bash
one_node
run csharp-1 'tea costs 3'
start csharp-2 copy 'current: .*tea = 3'
aq put prices/tea 5
await copy 'current: .*tea = 5'
stop n1
await copy 'stale: .*tea = 5'
