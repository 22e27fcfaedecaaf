# shellcheck shell=bash
one_node
start csharp-2 watch 'found jobs/1'
aq put jobs/2 upload
aq del jobs/1
