. "$(dirname "$0")/common.sh"

run lock job -- sh -c 'echo "$ETCD_LOCK_KEY"; [ "$ETCD_LOCK_REV" -gt 0 ]'
run lock job -- sh -c 'exit 3'

# The second client waits until the first releases the lock.
start first lock job
first=$!
until_line first job/
start second lock job
second=$!
until_keys job/ 2
[ -s "$work/second" ] && echo 'two hold the lock'
kill -TERM $first
until_line second job/
plain <"$work/second"
kill -TERM $second
wait $first $second
run get job/ --prefix

start observer elect -l boss
start one elect boss one
one=$!
until_line observer one
start two elect boss two
two=$!
until_keys boss/ 2
kill -TERM $one
until_line two two
until_line observer two
for name in observer one two; do
  echo "--- $name"
  plain <"$work/$name"
done
kill -TERM $two
wait $one $two
run get boss/ --prefix
