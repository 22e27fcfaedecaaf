# shellcheck shell=bash
is_called() { curl 127.0.0.1:5001/call | grep "served by port $1"; }
one_node
skip csharp-1 'the next steps start it'
replace 'dotnet run --' 'dotnet csharp-1.dll'
HOME=$PWD start :5001 first 'is registered at'
HOME=$PWD start :5002 second 'is registered at'
eventually is_called 5001
eventually is_called 5002
