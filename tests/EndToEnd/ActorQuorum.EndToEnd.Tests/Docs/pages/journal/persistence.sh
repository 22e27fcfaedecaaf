# shellcheck shell=bash
start 'aq cluster' cluster '→ Leader'
for name in n1 n2 n3; do await cluster "$name serving clients"; done
skip 'dotnet new' "it needs the packages, which are not installed in the user's profile"
skip 'cd Bank' 'the project was not created'
run csharp-1 'alice has 100$'
dotnet csharp-1.dll | grep 'alice has 200$' || fail 'the second run does not recover the first event'
aq journal show alice | grep 'alice #2' || fail 'aq does not show the events'
