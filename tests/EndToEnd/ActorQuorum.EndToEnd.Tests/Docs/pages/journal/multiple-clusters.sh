# shellcheck shell=bash
# shellcheck source=/dev/null
source "$(repository)/tests/EndToEnd/ActorQuorum.EndToEnd.Tests/Docs/journal-setup.sh"
one_node
import_deposits Bank
cp hocon-1 second.conf
start 'aq run' second '→ Leader'
ready second
run 'journal grow' 'second, 512, 0, ok'
