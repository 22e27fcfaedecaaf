# Runs the lines of FOLDER/steps in order. PageRunTests starts this script in private network and process namespaces.
# Usage: run-page.sh PAGE FOLDER BINARIES
#
# Every step runs as written and must succeed, unless the page has a setup that says otherwise. The setup of docs/dotnet/keys.md is
# pages/dotnet/keys.sh. It prepares what the page describes in its text, and uses the functions below. csharp-2 is the second C# block.
# A comment <!-- run: NAME --> begins a part that runs on its own, with the setup keys.NAME.sh. Its blocks are counted from 1.
set -eu
[ $$ -eq 1 ] || { echo "This script changes the network. Run it only through PageRunTests."; exit 1; }
page=$1 binaries=$3 here=$(dirname "$0") next=0
cd "$2"
mapfile -t steps <steps
declare -A pids running_steps
exec </dev/null
trap '[ $? -eq 0 ] || tail -n 20 -- *.log' EXIT

unset "${!AQ_@}" "${!ETCDCTL_@}"
export PATH=$PWD:$3:$PATH CURL_HOME=$PWD no_proxy='*' TERM=dumb
echo fail-with-body >.curlrc
ln -s "$3"/*.dll .
cp -r "$here/../../../../config" .
cp config/* .
ip link set lo up
ip link add eth0 up type veth
ip link set veth0 up
for i in 1 2 3 4; do ip address add 10.0.0.$i/24 dev eth0; done
ip route add default dev eth0

fail() { echo "FAILED: $*"; exit 1; }
# For a condition, such as a line in a log. A client's command uses when_ready.
eventually() {
  local end=$((SECONDS + 90))
  until "$@" &>poll.log; do
    ((SECONDS < end)) || fail "timed out: $*"
    /bin/sleep 0.05
  done
}
when_ready() {
  local step="$*" end=$((SECONDS + 90))
  until "$@" &>step.log; do
    expect 'cannot connect|no quorum|starting: |try again|no leader|deadline exceeded|request timed out'
    ((SECONDS < end)) || fail "timed out: $*"
  done
}
has_printed() { grep -qE -- "$2" "$1.log"; }
binaries() { echo "$binaries"; }
repository() { (cd "$here/../../../.." && pwd); }
current_step() { echo "$step"; }
stub() { for file; do ln -s /bin/true "$file"; done; }

# Background processes. The first argument is a name.
spawn() { : >"$1.log"; bash -c "$2" &>"$1.log" & pids[$1]=$!; }
pid() { echo "${pids[$1]}"; }
await() { eventually has_printed "$@"; }
stop() { for name; do await_shown "$name"; kill -9 "${pids[$name]}"; wait "${pids[$name]}" 2>/dev/null || true; done; }

# Starts the given members of cluster.conf, and waits until they can serve requests.
nodes() { for name; do spawn "$name" "aq run -c $name.conf"; done; ready "$@"; }
ready() { for name; do await "$name" 'serving clients'; await "$name" 'follows|is the leader|→ Leader'; done; }
one_node() { sed -i '/n[23] {/d' cluster.conf; nodes n1; }

# Preparations that several pages need.
add_join() { echo 'actorquorum.cluster.join = ["127.0.0.1:2391", "127.0.0.1:2392", "127.0.0.1:2393"]' >>"$1"; }
add_printed_tls_settings() { sed -n '/{$/,/^}/p' step.log >>cluster.conf; }
can_write() { etcdctl --endpoints 127.0.0.1:2391 --command-timeout 1s put probe 1; }
# With the default timeout, a short stall on a busy machine causes an election.
steady_leader() { echo 'actorquorum.election.timeout = 2s' | tee -a "$@" >/dev/null; }
has_no_learner() { when_ready etcdctl --endpoints 127.0.0.1:2391 member list; ! grep 'true$' step.log; }
# Retries a membership change only while the previous change is in progress.
when_settled() {
  local end=$((SECONDS + 90))
  until "$@" --timeout 60s &>change.log; do
    grep -q 'change is in progress' change.log || fail "$*"
    ((SECONDS < end)) || fail "timed out: $*"
  done
}

# Runs the steps before the first one that contains the text.
before() { until [[ ${steps[next]?no step contains: $1} == *"$1"* ]]; do run_next; done; }
take() { before "$1"; step=${steps[next++]}; echo "$2: $step"; }
run_next() {
  case ${steps[next]} in
    *'dotnet build'* | *'dotnet test'*) skip '' 'CI builds and tests all projects' ;;
    'dotnet pack'* | 'dotnet tool '* | 'dotnet nuget '* | 'dotnet add '*) skip '' "it changes the clone or the user's profile" ;;
    *) run '' ;;
  esac
}

# Each of these first runs the steps before the one that contains TEXT. OUTPUT is a regular expression.
#   run TEXT [OUTPUT]        The step must succeed.
#   fails TEXT OUTPUT        The step must fail.
#   start TEXT NAME OUTPUT   The step keeps running in the background.
#   confirm TEXT             The step gets a terminal, in which the user types "y".
#   skip TEXT REASON         The step does not run.
#   skip_rest REASON         No further step runs.
run() { take "$1" run; eval "$step" &>step.log || fail "$step"; [ $# -eq 1 ] || expect "$2"; check_shown step; }
fails() { take "$1" run; ! eval "$step" &>step.log || fail "expected an error: $step"; expect "$2"; check_shown step; }
start() { take "$1" run; spawn "$2" "$step"; await "$2" "$3"; running_steps[$2]=$next; }
confirm() { before "$1"; steps[next]="script -qec ${steps[next]@Q} /dev/null <<<y"; }
skip() { take "$1" "skip ($2)"; }
skip_rest() { while ((next < ${#steps[@]})); do skip '' "$1"; done; }
expect() { has_printed step "$1" || fail "expected \"$1\" from: $step"; }
replace() { steps=("${steps[@]//"$1"/"$2"}"); }

# Checks that NAME.log has each line that the page shows as the output of a step. A background step is checked before it is stopped,
# or at the end, because later steps can cause its output.
has_shown() { LC_ALL=C.UTF-8 grep -qP -- "$2" "$1.log"; }
check_shown() {
  local pattern
  sed 's/^/    /;20q' "$1.log"
  [ -e "expected-$next" ] || return 0
  while read -r pattern; do has_shown "$1" "$pattern" || fail "the page shows \"$pattern\" as output of: $step"; done <"expected-$next"
}
await_shown() {
  local pattern expected=expected-${running_steps[$1]:-none}
  unset "running_steps[$1]"
  [ -e "$expected" ] || return 0
  while read -r pattern; do eventually has_shown "$1" "$pattern"; done <"$expected"
}

replace 'dotnet run -c Release --project src/ActorQuorum.Cli --' aq
setup=${page#docs/}
setup=${setup/.md/}
setup=$here/pages/${setup/\#/.}.sh
[ ! -e "$setup" ] || source "$setup"
while ((next < ${#steps[@]})); do run_next; done
for name in "${!running_steps[@]}"; do await_shown "$name"; done
