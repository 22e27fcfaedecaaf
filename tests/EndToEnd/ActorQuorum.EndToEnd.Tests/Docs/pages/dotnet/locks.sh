# shellcheck shell=bash
stub report.sh
one_node
HOME=$PWD start csharp-3 app 'Application started'
