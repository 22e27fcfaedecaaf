# shellcheck shell=bash
# Runs nodes in one network scenario. AddressTests starts this script in private network, mount and process namespaces.
# Usage: networks.sh SCENARIO FOLDER BINARIES [LIBRARY OF AN OLDER AQ]
set -eu
[ $$ -eq 1 ] || { echo "This script changes the network. Run it only through AddressTests."; exit 1; }
cd "$2"
declare -A pids
old_library=${4:-}
exec </dev/null
trap '[ $? -eq 0 ] || tail -n 30 -- *.log' EXIT
unset "${!AQ_@}"
export PATH=$3:$PATH no_proxy='*' AQ_ENDPOINTS=127.0.0.1:2391
ip link set lo up
ip link add eth0 up type veth
ip link set veth0 up
for i in 1 2; do ip address add 10.0.0.$i/24 dev eth0; done
touch hosts
mount --bind hosts /etc/hosts

fail() { echo "FAILED: $*"; exit 1; }
eventually() { until "$@" &>step.log; do ((SECONDS < 100)) || fail "timed out: $*"; sleep 0.05; done; }
await() { eventually grep -qF -- "$2" "$1.log"; }
expect() { grep -qF -- "$1" step.log || fail "expected: $1"; }
fails() { ! "${@:2}" &>step.log || fail "expected an error: ${*:2}"; expect "$1"; }
member() { echo "actorquorum.cluster.members.$1 { peer = \"$2\", client = \"$3\" }"; }
configure() { printf '%s\n' 'actorquorum { cluster.id = test, election.timeout = 1s }' "${@:2}" >"$1.conf"; }
start() { : >"$1.log"; aq run -c "$1.conf" -n "$1" &>"$1.log" & pids[$1]=$!; }
stop() { for name; do kill -9 "${pids[$name]}"; wait "${pids[$name]}" 2>/dev/null || true; done; }
# Exit code 3 means that there is no connection or no leader yet.
when_ready() { until aq "$@" &>answer.log; do (($? == 3 && SECONDS < 100)) || fail "aq $*"; done; }
lists() { when_ready members -o simple --endpoints "$1"; grep -F "$2" answer.log && ! grep -F //0.0.0.0 answer.log; }
put() { when_ready get "$1"; aq put "$@" --timeout 60s; }
change_members() { until aq member "$@" --timeout 60s &>step.log; do expect 'change is in progress'; done; }
has_written() { [ "$(wc -l <"$1.count")" -ge "$2" ]; }

# As in a StatefulSet: all members have the same port, names appear late, and a name can still lead to another member.
late_and_stale_names() {
  local members
  members=$(for i in 1 2 3; do member n$i n$i.test:7101 127.0.0.1:239$i; done)
  configure n1 "$members" 'akka.remote.socket.name-timeout = 0s'
  fails 'Cannot listen for peers on n1.test:7101: the name does not resolve' aq run -c n1.conf -n n1
  for i in 1 2 3; do configure n$i "$members" 'akka.remote.socket { name-timeout = 100s, name-check-interval = 100ms }'; done
  start n1
  await n1 'Cannot listen on n1.test yet: the name does not resolve'
  echo '10.0.0.9 n1.test' >hosts
  await n1 'the name resolves to 10.0.0.9, which this machine does not have'
  printf '127.0.1.1 n1.test\n127.0.1.2 n3.test\n' >hosts
  await n1 'Member n2 at n2.test:7101 cannot be reached yet: the name'
  await n1 'the name resolves to 127.0.1.2 (Connection refused)'
  echo '127.0.1.2 n2.test' >>hosts
  start n2
  await n1 'Connected to member n3 at n3.test:7101 (127.0.1.2)'
  printf '127.0.1.%s n%s.test\n' 1 1 2 2 3 3 >hosts
  start n3
  await n1 'Connected to member n3 at n3.test:7101 (127.0.1.3)'
  put greeting hello
}

# The rule that peers need TLS depends on where the node listens, and not on what it advertises.
listen_addresses() {
  local local_member
  local_member=$(member n1 127.0.0.1:7101 127.0.0.1:2391)
  configure n1 "$local_member" 'actorquorum.peers.listen = "0.0.0.0:7201"'
  fails 'Peers need TLS at 0.0.0.0:7201' aq run -c n1.conf -n n1
  configure n1 "$local_member" 'akka.remote.socket { bind-hostname = 10.0.0.1, public-hostname = n1.test }'
  fails 'Peers need TLS at 10.0.0.1:7101' aq run -c n1.conf -n n1
  expect 'akka.remote.socket.public-hostname has no effect'
  configure n1 "$(member n1 10.0.0.9:7101 127.0.0.1:2391)"
  fails 'set peers.listen' aq run -c n1.conf -n n1
  echo 'actorquorum.peers.listen = "127.0.0.1:7201"' >>n1.conf
  start n1
  eventually lists 127.0.0.1:2391 10.0.0.9:7101
}

# Each node has wildcards in its own entry, and real addresses for the other node.
wildcards() {
  local insecure='actorquorum.peers.insecure = true'
  configure n1 "$insecure" "$(member n1 0.0.0.0:7101 0.0.0.0:2391)" "$(member n2 10.0.0.2:7102 10.0.0.2:2392)"
  configure n2 "$insecure" "$(member n1 10.0.0.1:7101 10.0.0.1:2391)" "$(member n2 0.0.0.0:7102 0.0.0.0:2392)"
  start n1
  start n2
  await n1 'Other machines cannot connect to 0.0.0.0:2391, so n1 advertises 10.0.0.1:2391'
  await n1 server.listen
  put greeting hello
  fails 'Other members cannot connect to 0.0.0.0:7103' aq member add n3=0.0.0.0:7103 --timeout 30s
  fails 'Other members cannot connect to [::]:7102' aq member update n2 --peer '[::]:7102' --timeout 30s

  change_members add n3=10.0.0.3:7103,0.0.0.0:2393 --learner
  eventually lists 127.0.0.1:2392 10.0.0.3:2393
  eventually lists 127.0.0.1:2392 10.0.0.1:7101
  eventually lists 127.0.0.1:2391 10.0.0.2:7102

  # The stored address counts, also before the node has heard from a leader.
  change_members update n2 --peer 10.0.0.2:7102
  stop n1 n2
  sed -i s/10.0.0.2:7102/10.0.0.2:7202/ n1.conf
  start n1
  await n1 'The peer address of n2 is 10.0.0.2:7202 in the configuration, but 10.0.0.2:7102 in the stored members'
  await n1 'lists n1, n2, but the stored members are n1, n2, n3'
  eventually lists 127.0.0.1:2391 10.0.0.2:7102
  await n1 'n2 (10.0.0.2:7102) cannot be reached'
  ! grep -F 'at 10.0.0.2:7202' n1.log || fail 'n1 dialled the address in its configuration'
  sed -i s/0.0.0.0:7102/10.0.0.2:7202/ n2.conf
  start n2
  await n2 'aq member update n2 --peer 10.0.0.2:7202'
  await n1 'Member n2 reports the peer address 10.0.0.2:7202, but this node connects to 10.0.0.2:7102'
  stop n1
  echo 'actorquorum.peers.dial = ["n2=10.0.0.2:7202", "n9=10.0.0.9:7101"]' >>n1.conf
  start n1
  await n1 'peers.dial lists n9, but the members are n1, n2, n3'
  put greeting again
}

# From now on, a connection to 10.0.0.1 comes from 10.0.0.2, so a node takes it for one from another machine.
connect_remotely() { ip route replace table local local 10.0.0.1 dev eth0 src 10.0.0.2; }

remote_clients() {
  local remote=(--endpoints 10.0.0.1:2391) root=(--cert certs/user-root.crt --key certs/user-root.key)
  connect_remotely
  configure n1 "$(member n1 127.0.0.1:7101 10.0.0.1:2391)" 'actorquorum.server.listen = "0.0.0.0:2391"'
  start n1
  put secret hidden
  await n1 '(remote-clients-rejected)'
  fails 'set server.insecure = true' aq del '' --prefix "${remote[@]}" --timeout 3s
  fails 'set server.insecure = true' etcdctl "${remote[@]}" del '' --prefix
  fails 'set server.insecure = true' aq health "${remote[@]}"
  aq health --live "${remote[@]}"
  aq members "${remote[@]}"

  # The settings of aq certs admit only clients with a certificate.
  stop n1
  cp n1.conf plain.conf
  aq certs n1=10.0.0.1,127.0.0.1 | sed -n '/^actorquorum.server.tls/,/^}/p' >>n1.conf
  start n1
  eventually aq health "${remote[@]}" --cacert certs/ca.crt "${root[@]}"
  fails certificate aq del '' --prefix "${remote[@]}" --cacert certs/ca.crt --timeout 3s

  stop n1
  cp plain.conf n1.conf
  start n1
  when_ready get secret
  aq user add root:secret --timeout 60s
  aq user grant-role root root --timeout 60s
  aq auth enable --timeout 60s
  eventually aq health "${remote[@]}"
  aq get secret "${remote[@]}" --user root:secret --timeout 60s >step.log
  expect hidden
}

# Follows docs/operate/upgrade.md, first without the step for open clusters, and then with it.
upgrade_of_open_cluster() {
  local members i all=10.0.0.1:2391,10.0.0.1:2392,10.0.0.1:2393
  connect_remotely
  members=$(for i in 1 2 3; do member n$i 127.0.0.1:710$i 10.0.0.1:239$i; done)
  for i in 1 2 3; do
    configure n$i "$members" 'actorquorum { election.timeout = 3s, server.insecure = true }'
    dotnet "$old_library" run -c n$i.conf -n n$i &>n$i.log &
    pids[n$i]=$!
  done
  eventually aq health --endpoints $all

  write() { while [ ! -e finished ]; do if "${@:2}" &>>"$1.log"; then echo >>"$1.count"; else touch failed; fi; done; }
  await_writes() { for name in go net; do eventually has_written $name $(($(wc -l <$name.count) + 3)); done; }
  upgrade() {
    kill "${pids[$1]}"
    wait "${pids[$1]}"
    start "$1"
    await "$1" 'serving clients at'
    await "$1" 'has started and is serving reads'
  }
  touch go.count net.count
  write go etcdctl put go value --endpoints $all --dial-timeout 60s --command-timeout 60s &
  pids[go]=$!
  write net dotnet "$old_library" put net value --endpoints $all --timeout 60s &
  pids[net]=$!

  for i in 1 2 3; do
    upgrade n$i
    eventually aq health --endpoints $all
    await_writes
  done
  touch finished
  wait "${pids[go]}" "${pids[net]}"
  [ ! -e failed ] || fail 'a write has failed'
}

"$1"
