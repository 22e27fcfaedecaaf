. "$(dirname "$0")/common.sh"

revision=$(ctl put w/a 1 -w json | sed -E 's/.*"revision":([0-9]+).*/\1/')
run put w/b 1
run put w/a 2
run del w/a
run put x 1
run txn <<'TXN'

put w/t1 one
put w/t2 two


TXN

start key watch w/a --rev="$revision"
start prefix watch w/ --prefix --rev="$revision"
start range watch w/b w/t2 --rev="$revision"
start previous watch w/ --prefix --prev-kv --rev="$revision"
start command watch w/a --rev="$revision" -- sh -c 'echo "event $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE"'
until_line key DELETE
until_line prefix w/t2
until_line range w/t1
until_line previous w/t2
until_line command 'event "DELETE"'
run put w/a live
run put w/b last
for name in key prefix range previous command; do
  case $name in key) until_line $name live ;; command) until_line $name '"live"' ;; *) until_line $name last ;; esac
  echo "--- $name"
  cat "$work/$name"
done

echo '--- interactive'
mkfifo "$work/input"
exec 3<>"$work/input"
etcdctl --endpoints="$ENDPOINT" watch -i <&3 >"$work/interactive" 2>&1 &
echo "watch w/t1 --rev=$revision" >&3
until_line interactive one
echo "watch w/t2 --rev=$revision" >&3
until_line interactive two
exec 3>&-
cat "$work/interactive"

ctl compaction $((revision + 2)) >/dev/null
run watch w/a --rev="$revision" | sed -E 's/rev=[0-9]+/rev=N/'
