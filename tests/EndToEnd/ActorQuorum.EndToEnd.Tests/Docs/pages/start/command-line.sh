# shellcheck shell=bash
stub backup.sh
start 'aq cluster' cluster '→ Leader'
for name in n1 n2 n3; do await cluster "$name serving clients"; done
when_ready aq get probe
start 'aq watch' watch Bob
aq put user/3 Cleo
await watch Cleo
start keep-alive lease keepalived
run 'aq status' 'voters that may fail'
run 'aq cluster kill'
await cluster 'n3 has exited'
when_ready can_write
run 'aq put greeting' OK
run 'aq cluster start'
run --endpoints 'still here'

# The text of this page and of the reference mentions these commands.
aq lease revoke a1
[ -z "$(aq get host/a)" ] || fail 'the key has outlived its lease'
spawn elect 'aq elect scheduler host7:9000'
await elect host7:9000
aq members
aq config check -c config/n1.conf --set election.timeout=1s --changed
eventually aq debug --all
aq cluster kill n2
await cluster 'n2 has exited'
spawn n2 'aq run -c data/cluster/n2.conf'
await n2 'follows|is the leader|→ Leader'
when_ready can_write
