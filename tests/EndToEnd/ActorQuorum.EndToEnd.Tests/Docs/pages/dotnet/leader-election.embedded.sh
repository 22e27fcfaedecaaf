# shellcheck shell=bash
cp hocon-1 cluster.conf
skip csharp-1 'the next steps start it'
replace 'dotnet run --' 'dotnet csharp-1.dll'
for name in n1 n2 n3; do
  take "name=$name" run
  spawn "$name" "$(current_step)"
done
eventually grep 'writes a report with fencing token' n1.log n2.log n3.log
leader=$(grep -ohP -m 1 'n\d(?= writes a report)' n1.log n2.log n3.log | head -n 1)
grep -h 'writes a report' "$leader.log"
stop "$leader"
rm "$leader.log"
eventually grep 'writes a report with fencing token' n?.log
