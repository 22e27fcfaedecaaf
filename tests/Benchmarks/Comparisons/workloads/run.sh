#!/usr/bin/env bash
# usage: workloads/run.sh NAME=AQ... [--loads get,update] [--trials 3] [--seconds 1]
#
# Compares three nodes of each given aq with three nodes of etcd, under the 19 loads in loads.go.
# ETCD=none leaves etcd out, so that the first aq is the baseline.
# SECURE=1 adds TLS for clients and peers, and a user with a password. ../README.md lists the requirements.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# shellcheck source-path=SCRIPTDIR source=../servers.sh
. "$here/../servers.sh"
[[ ${1:-} == [!-]*=* ]] || usage

# Creates the user that main.go logs in as, on the cluster that was started last.
enable_auth() {
  [ -n "${SECURE:-}" ] || return 0
  while read -ra command; do etcdctl_at "$endpoints" "${command[@]}" >/dev/null; done <<COMMANDS
user add root:root-password
user grant-role root root
user add app:app-password
role add app
role grant-permission app --prefix readwrite /
user grant-role app app
auth enable
COMMANDS
}

env -C "$here" ../go.sh go build -o "$work/benchmark" .
[ -z "${SECURE:-}" ] || enable_tls
if [ "${ETCD:-}" != none ]; then
  start_etcd --quota-backend-bytes $((8 << 30))
  enable_auth
fi
while [[ ${1:-} == [!-]*=* ]]; do
  start_actorquorum "${1%%=*}" "${1#*=}"
  enable_auth
  shift
done
run_go_program ${SECURE:+--ca "$work/ca.crt"} "$@"
