# shellcheck shell=bash
steady_leader cluster.conf
nodes n1 n2 n3
eventually aq doctor
before 'aq status --endpoints'
stop n3
await n1 member-unreachable
when_ready can_write
