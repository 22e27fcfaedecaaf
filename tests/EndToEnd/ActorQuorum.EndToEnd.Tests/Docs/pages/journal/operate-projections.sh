# shellcheck shell=bash
# shellcheck source=/dev/null
source "$(repository)/tests/EndToEnd/ActorQuorum.EndToEnd.Tests/Docs/journal-setup.sh"
total_is() { aq get deposits/total | grep -w "$1"; }
status_has() { aq journal projections -o simple | grep -- "$1"; }
doctor_says() { { aq doctor || true; } | grep -- "$1"; }
is_healthy() { curl 127.0.0.1:5000/projections | grep -x Healthy; }

one_node
import_deposits csharp-1
HOME=$PWD start csharp-1 app 'Application started'
eventually total_is 250
eventually is_healthy
run /projections
doctor_says 'ok  *projections' || fail 'the doctor objects to a healthy projection'
run 'journal projections'

# An event of another class makes the handler throw.
event_line alice 3 'System.Object, System.Private.CoreLib' 1 >failing.jsonl
if aq journal import failing.jsonl; then fail 'an import into a journal that a projection has read needs no choice'; fi
aq journal import failing.jsonl --projections deliver
eventually status_has "event 3 of 'alice'"
run 'journal projections'
confirm --skip
run --skip
eventually is_healthy

run --stop
curl 127.0.0.1:5000/ready | grep -x Degraded || fail 'a stopped projection fails the readiness probe'
doctor_says 'An operator has stopped it' || fail 'the doctor misses a stopped projection'
confirm --rebuild
run --rebuild
eventually total_is 250
eventually status_has "event 3 of 'alice'"
aq journal projections deposits --continue --all-events --yes
eventually status_has 'all events'
aq journal projections deposits --continue --tag deposits --yes
eventually status_has "the tag 'deposits', active"
for option in --from --continue --remove; do confirm $option; run $option; done
