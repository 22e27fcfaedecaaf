# shellcheck shell=bash
# shellcheck source=/dev/null
source "$(repository)/tests/EndToEnd/ActorQuorum.EndToEnd.Tests/Docs/journal-setup.sh"
one_node
import_deposits Bank
run 'journal show' '"I10"'
