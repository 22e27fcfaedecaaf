# shellcheck shell=bash
has_address() { ip address | grep 10.0.0.100; }
stub arping
install sh-1 vip.sh
sed -i '/n[23] {/d' cluster.conf
cat hocon-1 >>cluster.conf
start 'aq run' n1 'took the address'
has_address || fail 'the leader lacks the address'
grep 'took the address' n1.log
stop n1
ip address del 10.0.0.100/24 dev eth0
start 'aq vote' vote 'as new master'
eventually has_address
