#!/usr/bin/env bash
# Restarts the pods that have an older template, one at a time. Run it after each change to the StatefulSet of kubernetes.yaml.
# It uses evictions, so that the disruption budget protects the quorum even while a machine is drained. It is safe to interrupt and rerun.
# Usage: kubernetes-update.sh NAMESPACE [OPTIONS OF KUBECTL]
# MAX_WAIT_SECONDS limits the wait for each pod. The default is 900.
set -euo pipefail
namespace=${1:?usage: $0 NAMESPACE [OPTIONS OF KUBECTL]}
options=("--namespace=$namespace" "${@:2}")
name=actorquorum
max_wait=${MAX_WAIT_SECONDS:-900}

kube() { kubectl "${options[@]}" "$@"; }

evict() {
  kube create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - 2>&1 \
    <<<'{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'"$1"'"}}'
}

# Each line has the name, the template's revision, the readiness and the time of deletion.
list_pods() {
  kube get pods --selector "app.kubernetes.io/name=$name" --no-headers --output "custom-columns=NAME:.metadata.name,\
REVISION:.metadata.labels.controller-revision-hash,READY:.status.conditions[?(@.type==\"Ready\")].status,END:.metadata.deletionTimestamp"
}

# Without the budget, every eviction would succeed.
kube get poddisruptionbudget "$name" >/dev/null

deadline=$((SECONDS + max_wait)) reported=
while true; do
  state=$(kube get statefulset "$name" --output \
    'jsonpath={.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.status.availableReplicas}')
  IFS=, read -r generation observed revision replicas available <<<"$state"
  pods=$(list_pods)
  ready=$(awk '$3 == "True" && $4 == "<none>" { count++ } END { print count + 0 }' <<<"$pods")

  # A pod that is not ready is restarted first, because the change may be what fixes it.
  next=$(awk -v new="$revision" 'NF && $2 != new && $3 != "True" && $4 == "<none>" { print $1; exit }' <<<"$pods")
  if [ "$generation" != "$observed" ]; then
    reason="the controller has not seen the change"
  elif [ -z "$next" ] && ((ready < replicas || ${available:-0} < replicas)); then
    reason="not all pods are available: $ready of $replicas are ready"
  else
    [ -n "$next" ] || next=$(awk -v new="$revision" '$2 != new { last = $1 } END { print last }' <<<"$pods")
    [ -n "$next" ] || { echo "All $replicas pods are up to date."; exit 0; }
    if reason=$(evict "$next"); then
      echo "Restarting $next."
      deadline=$((SECONDS + max_wait)) reported=
      continue
    fi
  fi

  [ "$reason" = "$reported" ] || echo "Waiting: $reason"
  reported=$reason
  ((SECONDS < deadline)) || { echo "Stopped after $max_wait s. Check the pods, and run this script again." >&2; exit 1; }
  sleep 1
done
