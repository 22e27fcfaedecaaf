# shellcheck shell=bash
one_node
HOME=$PWD start csharp-2 app 'Application started'
