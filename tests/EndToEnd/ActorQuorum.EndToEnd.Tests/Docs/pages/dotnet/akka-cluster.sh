# shellcheck shell=bash
one_node
# The first process can print before Akka has updated its list of members.
start csharp-1 first 'members of the Akka cluster: [01]'
spawn second "$(current_step)"
await second 'members of the Akka cluster: 2'
