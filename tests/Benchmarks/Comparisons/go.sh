#!/usr/bin/env bash
# usage: go.sh go|gofmt ARGUMENT...
#
# Runs a Go tool in GOPATH mode, with the client libraries of etcd 3.4 and ZooKeeper from Debian's packages.
# If they are not installed, Debian 12's packages are unpacked into the user's cache directory. That is much faster than installing
# them, because golang-etcd-server-dev depends on over a hundred packages that its client does not import.
set -euo pipefail
export GO111MODULE=off GOPATH=/usr/share/gocode

if command -v "$1" >/dev/null && [ -d $GOPATH/src/go.etcd.io/etcd/clientv3 ] && [ -d $GOPATH/src/github.com/samuel/go-zookeeper ]; then
  exec "$@"
fi
if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
  echo "error: install golang-go, golang-etcd-server-dev (3.4) and golang-github-samuel-go-zookeeper-dev, or use Debian 12" >&2
  exit 2
fi

packages=(
  golang-1.19-go golang-1.19-src golang-etcd-server-dev golang-github-samuel-go-zookeeper-dev
  golang-github-{coreos-go-semver,coreos-go-systemd,coreos-pkg,gogo-protobuf,golang-protobuf-1-3,google-uuid}-dev
  golang-go.uber-{atomic,multierr,zap}-dev golang-golang-x-{net,sys,text}-dev golang-google-{genproto,grpc}-dev
)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/actorquorum/go
if [ ! -e "$cache/complete" ]; then
  mkdir -p "$cache"
  (
    cd "$cache"
    download=(apt-get download -qq -o APT::Sandbox::User="$(id -un)" "${packages[@]}")
    "${download[@]}" 2>/dev/null || { apt-get update -qq && "${download[@]}"; }
    for package in ./*.deb; do dpkg-deb -x "$package" .; done
    rm ./*.deb
    touch complete
  ) >&2
fi
export GOROOT=$cache/usr/lib/go-1.19 GOPATH=$cache$GOPATH
PATH=$GOROOT/bin:$PATH exec "$@"
