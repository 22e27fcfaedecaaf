# shellcheck shell=bash
one_node
start csharp-1 client 'this process writes the report'
await client 'this process is a member, and finds'
