# shellcheck shell=bash
cp hocon-1 app.conf
skip csharp-3 'it runs once for each member'
for member in n1 n2 n3; do spawn "$member" "dotnet csharp-3.dll $member"; done
for member in n1 n2 n3; do await "$member" 'leader: n[123]'; done
grep '^Leader in term' n1.log n2.log n3.log || fail 'no member is the leader'

# The server replaces n1, and stops when it reads a line.
stop n1
mkfifo keyboard
replace csharp-4.dll 'csharp-4.dll n1 <>keyboard'
start csharp-4 server 'serving clients at'
when_ready aq put greeting hello
echo >keyboard
wait "$(pid server)" || fail 'the server did not stop cleanly'
stop n2 n3

start csharp-5 akka Leader
