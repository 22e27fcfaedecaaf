# shellcheck shell=bash
one_node
run csharp-1 'up to 200$'
run 'journal list' 'highest 350, writes 150, snapshots 2$'
