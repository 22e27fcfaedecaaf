# shellcheck shell=bash
one_node
start csharp-1 first 'writes a report'
spawn second "$(current_step)"
await second 'Application started'
kill "$(pid first)"
await second 'writes a report'
spawn third "$(current_step)"
await third 'Application started'
stop second
await third 'writes a report'

token_of() { grep -oP -m 1 'fencing token \K\d+' "$1.log"; }
(($(token_of first) < $(token_of second) && $(token_of second) < $(token_of third))) || fail 'the tokens do not increase'
