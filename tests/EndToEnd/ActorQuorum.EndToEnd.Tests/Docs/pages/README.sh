# shellcheck shell=bash
run csharp-1 'The report is done, and the leader is n1'
mkfifo keyboard
replace 'aq cluster' 'aq cluster <>keyboard'
start 'aq cluster' cluster '→ Leader'
echo q >keyboard
wait "$(pid cluster)"
cp hocon-1 config/n1.conf
cat hocon-2 >>config/cluster.conf
steady_leader config/cluster.conf
mkdir -p src/ActorQuorum.Cli/bin/Release
ln -s "$(binaries)" src/ActorQuorum.Cli/bin/Release/net11.0
replace '.conf &' .conf
for name in n1 n2 n3; do take $name.conf run; spawn $name "$(current_step)"; done
run 'aq put'
ready n1 n2 n3
run 'aq status' leader
leader=$(grep -w leader step.log | grep -ow 'n[123]' | head -n 1)
replace %3 "$(pid "$leader")"
run 'kill -9'
rm "$leader.log"
eventually grep -E 'Candidate → Leader' n?.log
run 'aq get' hello
