# Included by the other scripts. Each prints what a user of etcdctl sees, without ids that differ from server to server.
# To try one by hand: ENDPOINT=127.0.0.1:2379 bash keys.sh
set -u
export ETCDCTL_API=3
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; rm -rf "$work"' EXIT

# By default, a login may take 2 s and a command 5 s. A busy machine can need more to hash a password.
options=(--endpoints="$ENDPOINT" --dial-timeout=90s --command-timeout=90s)

ctl() { etcdctl "${options[@]}" "$@"; }

# Starts etcdctl in the background. Its output goes to the file $work/NAME, and its process id is $!.
start() { etcdctl "${options[@]}" "${@:2}" >"$work/$1" 2>&1 & }

# Runs etcdctl, and prints the command, its output and its exit code.
run() {
  echo "\$ etcdctl $*" | plain
  ctl "$@" >"$work/out" 2>&1
  local code=$?
  plain <"$work/out"
  [ $code -eq 0 ] || echo "exit code $code"
}

# Removes etcdctl's own log lines, and replaces ids. Short ones are padded with spaces.
plain() { grep -v '^{"level"' | sed -E "s/ +[0-9a-f]{12,16}/ ID/g; s/[0-9a-f]{12,16}/ID/g; s/$ENDPOINT/ENDPOINT/g"; }

# until_line NAME TEXT: waits until the output of NAME contains TEXT.
until_line() {
  for _ in $(seq 300); do grep -qF -- "$2" "$work/$1" && return; sleep 0.1; done
  echo "$1 did not print '$2' within 30 s, but:"
  cat "$work/$1"
}

# until_lines NAME COUNT: waits for COUNT lines of output. An event spans several lines, which may arrive separately.
until_lines() {
  for _ in $(seq 300); do [ "$(wc -l <"$work/$1")" -ge "$2" ] && return; sleep 0.1; done
  echo "$1 did not print $2 lines within 30 s, but:"
  cat "$work/$1"
}

# until_keys PREFIX COUNT: waits until exactly COUNT keys have the prefix.
until_keys() {
  for _ in $(seq 300); do [ "$(ctl get "$1" --prefix --keys-only | grep -c .)" = "$2" ] && return; sleep 0.1; done
  echo "$1 did not have $2 keys within 30 s"
}
