# shellcheck shell=bash
has_written() { aq get reports/latest | grep "^report of token $(grep -oP 'writing with token \K\d+' "$1.log") "; }
one_node
start csharp-1 first 'writing with token'
eventually has_written first
kill -STOP "$(pid first)"
spawn second "$(current_step)"
await second 'writing with token'
eventually has_written second
kill -CONT "$(pid first)"
await first 'was rejected'
cat first.log
