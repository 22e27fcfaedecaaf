# shellcheck shell=bash
one_node
start csharp-1 first 'members of the Akka cluster: 1'
spawn second "$(current_step)"
await second 'members of the Akka cluster: 2'
