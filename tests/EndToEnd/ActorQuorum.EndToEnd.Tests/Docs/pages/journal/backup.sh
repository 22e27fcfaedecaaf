# shellcheck shell=bash
# shellcheck source=/dev/null
source "$(repository)/tests/EndToEnd/ActorQuorum.EndToEnd.Tests/Docs/journal-setup.sh"
one_node
import_deposits Bank
sed 's/second-copy/second/g; s/7401/7201/; s/2691/2491/' hocon-2 >second.conf
nodes second
aq journal grow second 127.0.0.1:2491 --endpoints 127.0.0.1:2391
cp hocon-1 first-copy.conf
cp hocon-2 second-copy.conf
for name in first-copy second-copy; do start "aq run -c $name" $name '→ Leader'; ready $name; done
run 'journal list'
stop first-copy second-copy second
rm -r data/second
start 'aq run -c second.conf' second '→ Leader'
ready second
