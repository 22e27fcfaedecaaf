#!/usr/bin/env bash
# usage: steady/run.sh NAME=AQ... [--loads put1,steady100] [--trials 4] [--seconds 2] [--warmup 70]
#
# Compares three nodes of each given aq with etcd and ZooKeeper, at full speed and at fixed request rates.
# ZOOKEEPER=no leaves out ZooKeeper. ../README.md lists the requirements.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# shellcheck source-path=SCRIPTDIR source=../servers.sh
. "$here/../servers.sh"
[[ ${1:-} == [!-]*=* ]] || usage

env -C "$here" ../go.sh go build -o "$work/benchmark" .
# shellcheck disable=SC2119 # etcd runs with its default settings
start_etcd
[ "${ZOOKEEPER:-}" = no ] || start_zookeeper
while [[ ${1:-} == [!-]*=* ]]; do
  start_actorquorum "${1%%=*}" "${1#*=}"
  shift
done
run_go_program "$@"
