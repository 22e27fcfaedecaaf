. "$(dirname "$0")/common.sh"

run put k/a 1
run put k/a 2 --prev-kv
run put k/a --ignore-value --lease=0
run put k/none --ignore-value
run put k/a 3 --ignore-lease
run put k/b "two words"
run put k/lease 1 --lease=1234
run get k/a
run get k/ --prefix
run get k/ --prefix --keys-only
run get k/ --prefix --print-value-only --order=DESCEND --sort-by=VALUE
run get k/ --prefix --limit=1
run get k/a k/b
run get --from-key k/b --limit=1
run get k/a --consistency=s
run get k/a --hex
run get none
run get k/a --rev=1000000
run del k/a --prev-kv
run del k/a
run del k/ --prefix
run del
run put

echo '$ etcdctl txn'
ctl txn <<'TXN' 2>&1 | plain
value("k/t") = "1"
mod("k/t") > "0"

put k/t 2

put k/t 1
get k/t
del k/none

TXN
run txn --interactive=false </dev/null

revision=$(ctl put k/c 1 -w json | sed -E 's/.*"revision":([0-9]+).*/\1/')
run put k/c 2
run get k/c --rev="$revision"
ctl compaction $((revision + 1)) | sed -E 's/[0-9]+/N/'
run get k/c --rev="$revision"
run compaction "$revision"
run compaction 1000000
run version
