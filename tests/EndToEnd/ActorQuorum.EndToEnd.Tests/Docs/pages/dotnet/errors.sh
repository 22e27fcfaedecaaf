# shellcheck shell=bash
one_node
run csharp-2 booked
run csharp-3 'balance = 50$'

# The idempotency key also covers a restart of the application, and the example retries through an outage.
stop n1
spawn app 'dotnet csharp-2.dll'
await app 'attempt 1 failed with NoLeader'
nodes n1
await app '^booked'
