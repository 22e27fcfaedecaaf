# shellcheck shell=bash
one_node
run csharp-1 'counter = 10$'
