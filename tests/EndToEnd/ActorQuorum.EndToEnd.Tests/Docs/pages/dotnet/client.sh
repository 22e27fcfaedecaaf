# shellcheck shell=bash
one_node
cp json-1 appsettings.json
HOME=$PWD start csharp-2 app 'Application started'
