# The setup that each page describes in its text, and the steps that need special handling. run-page.sh defines the functions.
# Every other step, on every page, runs as written and must succeed. csharp-2 is the second C# block of the page.
# A comment <!-- run: NAME --> begins a part that runs on its own, as PAGE#NAME. Its blocks are counted from 1.

write_n4_conf() {
  echo 'actorquorum { node.name = n4, cluster { id = local, members.n4 { peer = "127.0.0.1:7104", client = "127.0.0.1:2394" } } }' >n4.conf
  add_join n4.conf
}
add_join() { echo 'actorquorum.cluster.join = ["127.0.0.1:2391", "127.0.0.1:2392", "127.0.0.1:2393"]' >>"$1"; }
add_printed_tls_settings() { sed -n '/{$/,/^}/p' step.log >>cluster.conf; }
can_write() { etcdctl --endpoints 127.0.0.1:2391 --command-timeout 1s put probe 1; }
# With the default timeout, a short stall on a busy machine causes an election.
steady_leader() { echo 'actorquorum.election.timeout = 2s' | tee -a "$@" >/dev/null; }
has_no_learner() { when_ready etcdctl --endpoints 127.0.0.1:2391 member list; ! grep 'true$' step.log; }
transfer_answers() {
  curl --retry 60 --retry-delay 1 -w '%{http_code}' -X PUT "127.0.0.1:5001/accounts/ann/transfers/$2" | grep -x "$1" || fail "$*"
}
# Repeats a change of the members only while the previous change is in progress.
when_settled() {
  local end=$((SECONDS + 90))
  until "$@" --timeout 60s &>change.log; do
    grep -q 'change is in progress' change.log || fail "$*"
    ((SECONDS < end)) || fail "timed out: $*"
  done
}

case $page in
  README.md)
    mkfifo keyboard
    replace 'aq cluster' 'aq cluster <>keyboard'
    start 'aq cluster' cluster '→ Leader'
    echo q >keyboard
    wait "${pids[cluster]}"
    cp hocon-1 config/n1.conf
    cat hocon-2 >>config/cluster.conf
    steady_leader config/cluster.conf
    mkdir -p src/ActorQuorum.Cli/bin/Release
    ln -s "$3" src/ActorQuorum.Cli/bin/Release/net10.0
    replace '.conf &' .conf
    for name in n1 n2 n3; do take $name.conf run; spawn $name "$step"; done
    run 'aq put'
    ready n1 n2 n3
    run 'aq status' leader
    leader=$(grep -w leader step.log | grep -ow 'n[123]' | head -n 1)
    replace %3 "${pids[$leader]}"
    run 'kill -9'
    rm "$leader.log"
    eventually grep -E 'Candidate → Leader' n?.log
    run 'aq get' hello
    run csharp-1 'hello, from the Leader' ;;
  CONTRIBUTING.md)
    skip 'build.ps1 prove' 'it runs this test'
    replace '--seed 42' '--seed 42 --duration 2'
    skip '--seeds' 'it takes minutes' ;;
  docs/start/cluster.md)
    cp hocon-1 cluster.conf
    steady_leader cluster.conf
    run 'aq certs'
    add_printed_tls_settings
    for name in n2 n3; do spawn $name "aq run -c cluster.conf -n $name"; done
    start 'aq run' n1 'serving clients'
    ready n1 n2 n3 ;;
  docs/start/elect-a-master.md)
    stub take-address.sh drop-address.sh
    start 'aq vote -m' first 'is running'
    stop first
    replace 'aq vote' 'aq vote --lost 4s'
    start '-n A' A 'is running'
    start '-n B' B 'using port 8081'
    start '-n C' C 'as new master'
    stop A B C
    start '-n db1' db1 'is running' ;;
  docs/start/elect-a-master.md#scripts)
    stub arping
    install sh-1 vip.sh
    start 'aq vote' vote 'as new master'
    eventually sh -c 'ip address | grep 10.0.0.100' ;;
  docs/start/from-etcd.md)
    command -v etcd >/dev/null || { echo 'skip (etcd is not installed): the whole page'; exit; }
    spawn etcd 'etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379'
    when_ready etcdctl put greeting hello
    run 'snapshot save'
    kill "${pids[etcd]}"
    wait "${pids[etcd]}" || true
    run 'snapshot status' 'keys +1'
    for name in n1 n2 n3; do start "aq run -c $name" $name 'serving clients'; done
    when_ready etcdctl --endpoints 127.0.0.1:2393 get greeting
    expect hello ;;
  docs/dotnet/akka-cluster.md)
    start csharp-1 app 'cart-7 has a book'
    stop app
    one_node
    start csharp-2 client 'this process writes the report'
    await client 'this process is a member, and finds' ;;
  docs/dotnet/embed.md)
    start csharp-3 app 'Application started'
    stop app
    rm -r data
    cp json-1 appsettings.json
    start csharp-4 app 'Application started'
    when_ready aq get greeting
    curl 127.0.0.1:5000/leader
    run /ready Healthy
    run /v3/kv/range aGVsbG8=
    delete_all() { curl -s -o /dev/null -w '%{http_code}' -H 'Host: 127.0.0.1:2391' "$1" -d '{"key":"AA==","range_end":"AA=="}' || true; }
    [ "$(delete_all 127.0.0.1:5000/v3/kv/deleterange)" = 404 ] || fail 'the web port serves the API'
    stop app
    HOME=$PWD start csharp-5 app 'Application started'
    for path in v3 quorum/v3; do
      [[ $(delete_all 127.0.0.1:5000/$path/kv/deleterange) == @(302|401) ]] || fail "/$path needs no authorization"
    done
    start csharp-6 akka Leader ;;
  docs/dotnet/locks.md)
    one_node
    run csharp-2 True
    start csharp-4 app 'a report of term' ;;
  docs/dotnet/persistence.md)
    replace 'dotnet run --project samples/Bank' "dotnet '$here/../../../samples/Bank/bin/${3##*/bin/}Bank.dll'"
    start Bank.dll bank 'n3 is starting'
    replace '--retry 20' '--retry 100 --retry-delay 1'
    run 5001 accepted
    run 5002 accepted
    run 5003 '"balance":700'
    transfer_answers 409 'rent-may?to=bob&amount=1'
    transfer_answers 422 'car?to=bob&amount=701'
    transfer_answers 400 'gift?to=bob&amount=-1' ;;
  docs/dotnet/service.md)
    one_node
    HOME=$PWD start csharp-1 app 'writes the reports'
    await app 'is registered at'
    run 'aq put'
    eventually sh -c 'curl 127.0.0.1:5000 | grep 20'
    run /any '20 % off' ;;
  docs/dotnet/service.md#aspire)
    skip csharp-1 'an app host looks for a container engine, and AspireTests covers the resource' ;;
  docs/dotnet/store.md)
    one_node
    run csharp-1 hello
    run csharp-3 True
    run csharp-4 'jobs/1 = new'
    run csharp-5 'tea costs 3'
    start csharp-6 watch 'jobs/1 = new' ;;
  docs/operate/deploy.md)
    while ((next < ${#steps[@]})); do skip '' 'it would change this machine, and the tests in Deployment cover it'; done ;;
  docs/operate/members.md)
    cp hocon-1 n4.conf
    steady_leader cluster.conf n4.conf
    one_node
    start 'aq run' n4 'follows|is the leader'
    eventually has_no_learner
    run 'member remove'
    stop n1 n4
    rm -r data/n4
    (timeout 60 aq run -c n4.conf || true) |& grep 'n4 cannot join' || fail 'n4 starts without its cluster' ;;
  docs/operate/members.md#move)
    sed -i -E 's/127.0.0.1:(710|239)([123])/10.0.0.\2:\11/g' cluster.conf
    echo 'actorquorum.election.timeout = 1s' >>cluster.conf
    aq certs -c cluster.conf >step.log
    add_printed_tls_settings
    export AQ_ENDPOINTS=10.0.0.1:2391,10.0.0.2:2391 AQ_CACERT=certs/ca.crt AQ_CERT=certs/user-root.crt AQ_KEY=certs/user-root.key
    replace 'aq member update' 'when_settled aq member update'
    nodes n1 n2 n3
    aq put greeting hello --timeout 60s
    stop n3
    aq get greeting --timeout 60s
    run 'member update n3'
    cat hocon-1 >>cluster.conf
    start 'aq run' n3 'follows|is the leader'
    await n3 'serving clients'
    when_ready aq get greeting --endpoints 10.0.0.4:2391
    run 'aq status'
    stop n1 n2 n3
    ip address flush dev eth0
    for i in 1 2 3; do ip address add 10.1.0.$i/24 dev eth0; done
    cat hocon-2 >>cluster.conf
    before 'aq run'
    for name in n2 n3; do spawn $name "aq run -c cluster.conf -n $name"; done
    start 'aq run' n1 'is 10.1.0.1:7101 in the configuration, but 10.0.0.1:7101 in the stored members'
    ready n1 n2 n3
    before 'aq members'
    for name in n1 n2 n3; do await $name 'now match the stored members'; done
    run 'aq members' 10.1.0.3:7101
    stop n1 n2 n3
    sed -i /peers.dial/d cluster.conf
    nodes n1 n3
    when_ready aq get greeting
    expect hello ;;
  docs/operate/logs.md)
    cp hocon-1 logged.conf
    start 'aq run' n1 '→ Leader'
    stop n1
    run csharp-1 '→ "?Leader' ;;
  docs/operate/monitor.md)
    one_node
    start curl overview '"n1"' ;;
  docs/operate/recovery.md)
    sed -i '/n[13] {/d' cluster.conf
    nodes n2
    before 'snapshot restore'
    stop n2
    cat config/cluster.conf hocon-2 >cluster.conf
    start 'aq run' n1 '→ Leader'
    stop n1
    rm -r data
    run --all-members 'Its members are: n1, n2, n3'
    for name in n2 n3; do aq snapshot restore backup.snap -c $name.conf --all-members; done
    nodes n1 n2 n3
    stop n3
    rm -r data/n3
    when_ready can_write
    nodes n3 ;;
  docs/operate/recovery.md#replace)
    write_n4_conf
    steady_leader cluster.conf n4.conf
    nodes n1 n2 n3
    run 'aq status' leader
    stop n3
    rm -r data/n3
    start n3.conf n3 'follows|is the leader'
    when_ready can_write
    when_settled aq member add n4=127.0.0.1:7104,127.0.0.1:2394 --learner
    start n4.conf n4 'follows|is the leader'
    stop n3 n4
    rm -r data/n4
    when_ready can_write
    when_settled aq member remove n4
    start n4.conf n4 'follows|is the leader'
    stop n1 n2 n4
    add_join cluster.conf
    confirm 'aq recover'
    start 'aq recover' n1 'serving clients'
    when_ready can_write
    confirm 'aq reset'
    start 'aq run -c n2.conf' n2 'follows n1|n1 is the leader' ;;
  docs/operate/security.md)
    # A busy machine needs seconds to hash a password.
    replace alice:apple 'alice:apple --timeout 60s'
    run 'aq certs'
    add_printed_tls_settings
    one_node
    before 'user add root'
    run 'user add root' <<<secret
    fails 'aq put color' 'permission denied' ;;
  docs/reference/command-line.md)
    stub backup.sh
    start 'aq cluster' cluster '→ Leader'
    for name in n1 n2 n3; do await cluster "$name serving clients"; done
    run 'aq cluster kill'
    replace cluster/n2.conf cluster/n3.conf
    start 'aq run' n3 'follows|is the leader'
    when_ready can_write
    sed -n '/^\$ cat transfer.txt/,/^\$ aq/{/^\$/!p}' console-* >transfer.txt
    before 'aq watch'
    replace 'aq watch' 'aq watch --rev 1'
    etcdctl --endpoints 127.0.0.1:2391 put user/1 Ann
    start 'aq watch' watch 'user/1 = Ann'
    run 'lease grant'
    replace 32695410dcc0ca06 "$(cut -d ' ' -f 2 step.log)"
    start keep-alive lease keepalived
    start 'aq elect' elect host7:9000 ;;
  docs/reference/configuration.md)
    run 'aq config check' 'variable ACTORQUORUM__CLUSTER__ID'
    start 'aq run' n1 'serving clients' ;;
  docs/reference/etcd-api.md)
    one_node
    echo 'resolve quorum.example:2391:127.0.0.1' >>.curlrc
    fails quorum.example 'does not know the host name'
    for words in 'user add '{root:secret,alice:apple} 'user grant-role '{root,alice}' root' 'auth enable'; do
      etcdctl --endpoints 127.0.0.1:2391 $words
    done
    run authenticate
    replace 'mU3v…' "$(grep -oP '"token": *"\K[^"]+' step.log)" ;;
  docs/internals/proof.md)
    skip Fuzz.Tests 'it needs a release build and takes minutes'
    skip 'dotnet publish' 'it changes the clone'
    skip 'long artifacts' 'it takes half an hour, and ChaosRunTests covers it'
    skip 'bank-run' 'it takes minutes, and BankTests covers it' ;;
  docs/internals/simulator.md)
    skip 1..1000 'it takes minutes'
    stub xdg-open
    start --view view 127.0.0.1:7100
    skip 1..1000 'it takes minutes'
    replace '1..1000 --runs pressure' '1..1 --runs pressure'
    replace '1..300 --runs sick' '1..1 --runs sick'
    replace '1..20 --runs journal' '1..1 --runs journal' ;;
esac
