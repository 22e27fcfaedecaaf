#!/usr/bin/env bash
# usage: locks/run.sh AQ [--loads one-caller,shared-64] [--trials 5] [--seconds 1.5]
#
# Compares the locks of three ActorQuorum nodes with PostgreSQL's advisory locks, one Redis server, and Redlock on three servers.
# STORES=actorquorum,postgres,redis,redlock chooses the stores. CHECKOUT=PATH uses the client library of another checkout.
# ../README.md lists the requirements.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# shellcheck source-path=SCRIPTDIR source=../servers.sh
. "$here/../servers.sh"
[[ ${1:--} != -* ]] || usage
aq=$1
shift

build=(dotnet build "$here" -c Release --verbosity quiet)
program=$here/bin/Release/net11.0/ActorQuorum.LockBenchmark
if [ -n "${CHECKOUT:-}" ]; then
  checkout=$(realpath -e "$CHECKOUT")
  build+=("-p:Checkout=$checkout" --artifacts-path "$checkout/artifacts/locks")
  program=$checkout/artifacts/locks/bin/ActorQuorum.LockBenchmark/release/ActorQuorum.LockBenchmark
fi
"${build[@]}" >&2

stores=()
IFS=, read -ra names <<<"${STORES:-actorquorum,postgres,redis,redlock}"
for store in "${names[@]}"; do
  case $store in
    actorquorum) start_actorquorum actorquorum "$aq" ;;
    postgres) start_postgres ;;
    redis) start_redis redis 1 ;;
    redlock) start_redis redlock 3 ;;
    *) fail "unknown store \"$store\" in STORES: choose from actorquorum,postgres,redis,redlock" ;;
  esac
  stores+=("$store=${endpoints//http:\/\//}")
done
timeout 1800 "$program" "${stores[@]}" "$@"
