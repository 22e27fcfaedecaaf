# shellcheck shell=bash
one_node
run csharp-1 'total deposits: 150$'
dotnet csharp-1.dll | grep 'total deposits: 300$' || fail 'the second run does not resume from the stored offset'
