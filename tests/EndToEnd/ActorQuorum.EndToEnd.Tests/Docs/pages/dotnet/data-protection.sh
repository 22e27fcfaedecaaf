# shellcheck shell=bash
one_node
skip csharp-1 'the next steps start it'
replace 'dotnet run --' 'dotnet csharp-1.dll'

# Separate home folders keep the replicas from sharing a key ring on the disk.
mkdir first second
HOME=$PWD/first start :5001 first 'Application started'
HOME=$PWD/second start :5002 second 'Application started'
