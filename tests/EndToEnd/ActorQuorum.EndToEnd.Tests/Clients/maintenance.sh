. "$(dirname "$0")/common.sh"

run endpoint health | sed -E 's/took = .*/took = TIME/'
ctl endpoint status -w fields | grep -E '"(Version|IsLearner|Errors)"' | sed -E 's/3\.[0-9]+\.[0-9]+/3/'
ctl endpoint status --cluster -w simple | wc -l
run endpoint hashkv | sed -E 's/, [0-9]+$/, HASH/'
run defrag
run defrag --cluster
run alarm list
run alarm disarm
run move-leader 1234
ctl put m/a 1 >/dev/null
ctl snapshot save "$work/snapshot" 2>/dev/null | tail -n 1 | sed 's/at .*/at FILE/'
[ -s "$work/snapshot" ] && echo 'the snapshot has content'

# Mirrors one prefix to another on the same server.
ctl put from/a 1 >/dev/null
start mirror make-mirror --prefix=from/ --dest-prefix=to/ "$ENDPOINT"
until_keys to/ 1
run put from/b 2
until_keys to/ 2
run get to/ --prefix
