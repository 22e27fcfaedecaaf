# shellcheck shell=bash
one_node
run csharp-3 'first 2 of 3 keys'
expect 'deleted 3 keys'
