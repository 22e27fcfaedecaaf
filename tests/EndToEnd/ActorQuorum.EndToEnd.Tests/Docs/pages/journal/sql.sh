# shellcheck shell=bash
# PageRunTests has started PostgreSQL, and has set PGHOST and PGPORT.
export PGUSER=postgres
replace 'Host=localhost' "Host=$PGHOST;Port=$PGPORT"

one_node
createdb bank
run csharp-1 'after the deposits: alice 120, bob 50$'
expect 'after the erasure: alice 120$'

# The page's table of offsets must equal the one that the projection has created.
createdb migrated
psql migrated -v ON_ERROR_STOP=1 -f sql-1
diff <(psql bank -c '\d actorquorum_offsets') <(psql migrated -c '\d actorquorum_offsets') || fail 'the page shows another table'

dotnet csharp-1.dll | grep 'after the deposits: alice 240, bob 50$' || fail 'the second run does not resume from the stored offset'

# The example has exited, so no replica can confirm the stop.
fails --stop 'If no replica is running, you can continue'
confirm --rebuild
run --rebuild
dotnet csharp-1.dll | grep 'after the deposits: alice 360, bob 50$' || fail 'the rebuilt read model is wrong'
