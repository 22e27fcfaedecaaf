# shellcheck shell=bash
# Starts the servers that the benchmarks compare, on loopback. A run.sh sources this file, which creates a scratch directory, and
# stops the servers and deletes the directory on exit.
#
# Each start_* function takes 20 ports above $port, waits until its servers are ready, and sets $endpoints to their client addresses.
# ETCD names the etcd binary, and SETTINGS adds HOCON to the configuration of ActorQuorum.

port=${BASE_PORT:-27000}
scheme=http
endpoints=
clusters=() # NAME=ENDPOINT,...=PID,... for each cluster, which is the argument format of the Go programs
pids=()
postgres_ctl=()

work=$(mktemp -d)
chmod 755 "$work"
trap stop_servers EXIT

stop_servers() {
  [ ${#pids[@]} -eq 0 ] || kill -9 "${pids[@]}" 2>/dev/null || true
  [ ${#postgres_ctl[@]} -eq 0 ] || "${postgres_ctl[@]}" -m immediate stop >/dev/null || true
  for pid in "${pids[@]}"; do tail --pid "$pid" --sleep-interval 0.1 -f /dev/null; done
  rm -rf "$work"
}

fail() {
  echo "error: $*" >&2
  exit 2
}

# Prints the comment at the top of the calling script.
usage() {
  sed -n '2,/^[^#]/s/^# \?//p' "$0" >&2
  exit 2
}

join_with_commas() { (IFS=, && echo "$*"); }

# begin_cluster NAME creates the cluster's directory, and assigns addresses to three servers.
begin_cluster() {
  name=$1 directory=$work/$1 port=$((port + 20)) peers=() clients=() cluster_pids=()
  [ -z "$(ss -Hltn "sport > :$port and sport < :$((port + 20))")" ] || fail "a port from $port to $((port + 19)) is in use: set BASE_PORT"
  mkdir "$directory"
  for i in 1 2 3; do peers+=("127.0.0.1:$((port + i))") clients+=("127.0.0.1:$((port + 10 + i))"); done
}

# launch COMMAND... starts one server in the cluster's directory.
launch() {
  command -v "$1" >/dev/null || fail "$1 was not found"
  env -C "$directory" "$@" </dev/null >"$directory/server${#cluster_pids[@]}.log" 2>&1 &
  cluster_pids+=($!) pids+=($!)
  disown
}

# end_cluster PROBE ENDPOINT... waits until the command "PROBE ENDPOINT" has succeeded for each endpoint.
end_cluster() {
  local probe=$1 deadline=$((SECONDS + 90))
  shift
  for endpoint in "$@"; do
    until "$probe" "$endpoint" >/dev/null 2>&1; do
      if [ $SECONDS -ge $deadline ] || ! kill -0 "${cluster_pids[@]}" 2>/dev/null; then
        tail "$directory"/*.log >&2
        fail "$name did not start"
      fi
      sleep 0.5
    done
  done
  endpoints=$(join_with_commas "$@")
  clusters+=("$name=$endpoints=$(join_with_commas "${cluster_pids[@]}")")
}

# etcdctl_at ENDPOINT ARGUMENT...
etcdctl_at() {
  local tls=()
  [ $scheme = http ] || tls=(--cacert "$work/ca.crt")
  etcdctl "${tls[@]}" --endpoints "$@"
}

accepts_put() { etcdctl_at "$1" put ready yes; }
zookeeper_serves() { (exec 3<>"/dev/tcp/${1/://}" && echo srvr >&3 && grep '^Mode:' <&3); }
redis_responds() { redis-cli -u "redis://$1" ping; }

# Makes etcd and ActorQuorum clusters that start afterwards use TLS for clients and peers.
enable_tls() {
  scheme=https
  local create=(env -C "$work" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  "${create[@]}" -subj /CN=ca -keyout ca.key -out ca.crt 2>/dev/null
  "${create[@]}" -subj /CN=node -keyout node.key -out node.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \
    -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth,clientAuth 2>/dev/null
}

# start_actorquorum NAME AQ
start_actorquorum() {
  begin_cluster "$1"
  {
    printf 'actorquorum.cluster.id = bench\n%s\n' "${SETTINGS:-}"
    for i in 0 1 2; do echo "actorquorum.cluster.members.n$((i + 1)) { peer = \"${peers[i]}\", client = \"${clients[i]}\" }"; done
    [ $scheme = http ] || cat <<CONF
akka.remote.socket.tls { enabled = on, certificate { path = "$work/node.crt", key = "$work/node.key" }, authority.path = "$work/ca.crt" }
actorquorum.server.tls { certificate = "$work/node.crt", key = "$work/node.key" }
CONF
  } >"$directory/cluster.conf"
  for i in 1 2 3; do launch "$(realpath -m "$2")" run -c cluster.conf -n "n$i"; done
  end_cluster accepts_put "${clients[@]/#/$scheme://}"
}

# start_etcd [ETCD-FLAG...]
start_etcd() {
  begin_cluster etcd
  local etcd=${ETCD:-etcd} members=() flags=("$@")
  [[ $etcd != */* ]] || etcd=$(realpath -m "$etcd")
  [ $scheme = http ] || flags+=(--cert-file ../node.crt --key-file ../node.key
    --peer-cert-file ../node.crt --peer-key-file ../node.key --peer-trusted-ca-file ../ca.crt)
  for i in 0 1 2; do members+=("n$((i + 1))=$scheme://${peers[i]}"); done
  for i in 0 1 2; do
    launch "$etcd" --name "n$((i + 1))" --initial-cluster "$(join_with_commas "${members[@]}")" "${flags[@]}" \
      --listen-client-urls "$scheme://${clients[i]}" --advertise-client-urls "$scheme://${clients[i]}" \
      --listen-peer-urls "$scheme://${peers[i]}" --initial-advertise-peer-urls "$scheme://${peers[i]}"
  done
  end_cluster accepts_put "${clients[@]/#/$scheme://}"
  "$etcd" --version | sed -n '1s/^/# /p'
}

start_zookeeper() {
  begin_cluster zookeeper
  local servers=()
  for i in 1 2 3; do servers+=("server.$i=${peers[i - 1]}:$((port + 5 + i));${clients[i - 1]}"); done
  for i in 1 2 3; do
    mkdir "$directory/n$i"
    echo "$i" >"$directory/n$i/myid"
    printf '%s\n' "dataDir=$directory/n$i" tickTime=2000 initLimit=10 syncLimit=5 admin.enableServer=false "${servers[@]}" \
      >"$directory/n$i.cfg"
    launch java -Xmx1g -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.quorum.QuorumPeerMain "$directory/n$i.cfg"
  done
  end_cluster zookeeper_serves "${clients[@]}"
}

# start_redis NAME COUNT starts up to three independent servers without persistence.
start_redis() {
  begin_cluster "$1"
  for client in "${clients[@]:0:$2}"; do launch redis-server --bind 127.0.0.1 --port "${client#*:}" --save ''; done
  end_cluster redis_responds "${clients[@]:0:$2}"
}

# Starts one server. PostgreSQL does not run as root, so root starts it as the user "postgres".
start_postgres() {
  begin_cluster postgres
  local programs run=(env -C "$work")
  programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
  [ -x "$programs/initdb" ] || fail "PostgreSQL was not found in /usr/lib/postgresql"
  if [ $UID -eq 0 ]; then
    chown postgres "$directory"
    run+=(runuser -u postgres --)
  fi
  "${run[@]}" "$programs/initdb" -A trust -U postgres "$directory" >/dev/null
  postgres_ctl=("${run[@]}" "$programs/pg_ctl" -D "$directory")
  endpoints=${clients[0]}
  "${postgres_ctl[@]}" -l "$directory/server.log" -w start \
    -o "-h 127.0.0.1 -p ${endpoints#*:} -k $directory -c max_connections=300" >/dev/null
}

# run_go_program ARGUMENT... runs $work/benchmark against the clusters. The client libraries' log is shown only after a failure.
run_go_program() {
  sleep 3 # lets the servers finish their startup work
  timeout 1800 "$work/benchmark" "$@" "${clusters[@]}" 2>"$work/client.log" || {
    tail -n 20 "$work/client.log" >&2
    exit 2
  }
}
