#!/usr/bin/env bash
# Creates the certificates in this folder with Debian's golang-cfssl. Tests trust "cluster", an intermediate CA under "root".
# Like cfssl's default profile, the profile for users allows both server and client authentication.
set -euo pipefail
folder=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

dates='"expiry": "876000h", "not_before": "2020-01-01T00:00:00Z"'
cat >config.json <<JSON
{ "signing": {
  "default": { $dates, "usages": ["signing", "key encipherment", "server auth", "client auth"] },
  "profiles": { "ca": { $dates, "usages": ["cert sign", "crl sign"], "is_ca": true, "ca_constraint": { "is_ca": true } } } } }
JSON
request() { echo "{ \"CN\": \"$1\", \"key\": { \"algo\": \"ecdsa\", \"size\": 256 } ${2:-} }"; }
issue() { # issue NAME ISSUER [OPTIONS]: writes the certificate, its issuer and its key into NAME.pem.
  request "$1" | cfssl gencert -config config.json -ca "$2.pem" -ca-key "$2-key.pem" "${@:3}" - | cfssljson -bare "$1"
  [ "$2" = root ] || cat "$1.pem" "$2.pem" "$1-key.pem" >"$folder/$1.pem"
}

request root ', "ca": { "expiry": "876000h", "pathlen": 2 }' | cfssl gencert -initca - | cfssljson -bare root
issue cluster root -profile ca
issue sister root -profile ca
issue member cluster -hostname 127.0.0.1
issue alice cluster
issue stranger sister -hostname 127.0.0.1
cp cluster.pem "$folder/cluster.crt"
