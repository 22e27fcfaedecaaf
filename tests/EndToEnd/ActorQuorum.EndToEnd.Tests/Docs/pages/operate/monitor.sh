# shellcheck shell=bash
steady_leader cluster.conf
# The page shows n1 as the leader.
echo 'actorquorum.election.priority = 2' >>n1.conf
nodes n1 n2 n3
is_led_by_n1() { aq doctor >doctor.log && has_printed doctor 'leader +n1 '; }
eventually is_led_by_n1
before 'aq status --endpoints'
stop n3
await n1 member-unreachable
await n1 no-spare-voter
when_ready can_write
