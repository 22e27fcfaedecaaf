# shellcheck shell=bash
# shellcheck source=/dev/null
source "$(repository)/tests/EndToEnd/ActorQuorum.EndToEnd.Tests/Docs/journal-setup.sh"
one_node
import_deposits Bank
run 'journal import' 'imported: 3'
run 'journal import' 'imported: 0'
