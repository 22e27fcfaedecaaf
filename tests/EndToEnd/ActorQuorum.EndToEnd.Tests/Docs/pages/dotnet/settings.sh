# shellcheck shell=bash
# A setting reaches the application a moment after the put.
serves() { curl "127.0.0.1:5000$1" | grep "$2"; }
one_node
HOME=$PWD start csharp-1 app 'Application started'
run 'aq put'
eventually serves / '20 % off everything'
run 'aq put'
eventually serves / '20 % off books'
run 'aq put'
eventually serves /ready Degraded
run /ready
run curl '20 % off books'
