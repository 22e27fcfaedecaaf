. "$(dirname "$0")/common.sh"

run lease grant 600
run lease grant 10000000000
run lease revoke 1234
run lease timetolive 1234
run lease keep-alive --once 1234

lease=$(ctl lease grant 600 | awk '{ print $2 }')
run put l/b 1 --lease="$lease"
run put l/a 1 --lease="$lease"
ctl lease timetolive "$lease" --keys | sed -E 's/remaining\([0-9]+s\)/remaining/; s/keys\(\[l\/a l\/b\]/keys([l\/b l\/a]/' | plain
run lease keep-alive --once "$lease"
ctl lease list | grep -c "$lease"
run lease revoke "$lease"
run get l/ --prefix
ctl lease list | grep -c "$lease"

# When a lease expires, its key is deleted.
lease=$(ctl lease grant 6 | awk '{ print $2 }')
revision=$(ctl put l/short 1 --lease="$lease" -w json | sed -E 's/.*"revision":([0-9]+).*/\1/')
start watch watch l/short --rev="$revision"
until_lines watch 6
tail -n 3 "$work/watch"
run lease timetolive "$lease"
run put l/short 1 --lease="$lease"
