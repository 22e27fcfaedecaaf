using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Invariants.Clients;

/// <summary>No two clients hold a lock at the same time, and each holder has a higher fencing token than all earlier holders.</summary>
internal sealed class LocksAreExclusive(Simulation simulation, CoverageCounts coverage) : ClusterInvariant
{
    private readonly Dictionary<string, Holder> _holders = new(StringComparer.Ordinal);

    /// <summary>
    /// Records that a client holds a lock until <paramref name="until"/>. The fencing token is the create revision of the lock key.
    /// </summary>
    public void RecordHeld(string name, string client, long token, TimeSpan until)
    {
        if (_holders.TryGetValue(name, out var last) && last.Token != token)
        {
            Require(
                last.Until <= simulation.Now,
                $"{client} has the lock {name} at {simulation.Now}, but {last.Client} has it until {last.Until}");
            Require(last.Token < token, $"{client} has the lock {name} with the token {token}, but {last.Client} had {last.Token} before");
        }

        if (last?.Token != token) coverage.LocksTaken++;
        _holders[name] = new(client, token, until);
    }

    public void RecordReleased(string name, long token)
    {
        if (_holders.TryGetValue(name, out var last) && last.Token == token) _holders[name] = last with { Until = simulation.Now };
    }

    private sealed record Holder(string Client, long Token, TimeSpan Until);
}
