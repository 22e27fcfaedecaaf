# Runs the lines of FOLDER/steps in order. PageRunTests starts this script in private network and process namespaces.
# Usage: run-page.sh PAGE FOLDER BINARIES
set -eu
[ $$ -eq 1 ] || { echo "This script changes the network. Run it only through PageRunTests."; exit 1; }
page=$1 here=$(dirname "$0") next=0
cd "$2"
mapfile -t steps <steps
declare -A pids
exec </dev/null
trap '[ $? -eq 0 ] || tail -n 20 -- *.log' EXIT

unset "${!AQ_@}" "${!ETCDCTL_@}"
export PATH=$PWD:$3:$PATH CURL_HOME=$PWD no_proxy='*' TERM=dumb
echo fail-with-body >.curlrc
ln -s "$3"/*.dll .
cp -r "$here/../../../config" .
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
stub() { for file; do ln -s /bin/true "$file"; done; }

# Background processes. The first argument is a name.
spawn() { : >"$1.log"; bash -c "$2" &>"$1.log" & pids[$1]=$!; }
await() { eventually has_printed "$@"; }
stop() { for name; do kill -9 "${pids[$name]}"; wait "${pids[$name]}" 2>/dev/null || true; done; }

# Starts the given members of cluster.conf, and waits until they can serve requests.
nodes() { for name; do spawn "$name" "aq run -c $name.conf"; done; ready "$@"; }
ready() { for name; do await "$name" 'serving clients'; await "$name" 'follows|is the leader|→ Leader'; done; }
one_node() { sed -i '/n[23] {/d' cluster.conf; nodes n1; }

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
run() { take "$1" run; eval "$step" &>step.log || fail "$step"; [ $# -eq 1 ] || expect "$2"; }
fails() { take "$1" run; ! eval "$step" &>step.log || fail "expected an error: $step"; expect "$2"; }
start() { take "$1" run; spawn "$2" "$step"; await "$2" "$3"; }
confirm() { before "$1"; steps[next]="script -qec ${steps[next]@Q} /dev/null <<<y"; }
skip() { take "$1" "skip ($2)"; }
expect() { has_printed step "$1" || fail "expected \"$1\" from: $step"; }
replace() { steps=("${steps[@]//"$1"/"$2"}"); }

replace 'dotnet run -c Release --project src/ActorQuorum.Cli --' aq
source "$here/pages.sh"
while ((next < ${#steps[@]})); do run_next; done
