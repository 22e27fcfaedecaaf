namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Knows whether a simulated program (application process) is a <i>holder</i>: whether it owns something that it loses to a successor when
/// it stalls. That is a lock, a lease with keys that the application has written, or the leadership of its embedded node. A fault search
/// aims the faults that expose a missing fence at holders.
/// </summary>
internal sealed class HeldLeases(UserProcess process)
{
    /// <summary>An election takes up to two timeouts, and the new leader's work waits for two more.</summary>
    private const int ElectionTimeoutsPerTakeover = 5;

    private readonly List<long> _ids = [];

    /// <summary>The longest TTL of the leases behind the program's locks and keys, or null if it has none.</summary>
    public TimeSpan? Ttl
    {
        get
        {
            if (_ids.Count == 0 || process.Host.Cluster.Leader?.View.Keys.Leases is not { } leases) return null;
            var ttlSeconds = _ids.Select(leases.Find).Where(lease => lease is { KeyCount: > 0 }).Max(lease => (long?)lease!.TtlSeconds);
            return ttlSeconds is { } seconds ? TimeSpan.FromSeconds(seconds) : null;
        }
    }

    /// <summary>How long the program must stall until a successor can take over, or null if it is no holder.</summary>
    public TimeSpan? TakeoverTime =>
        Ttl ?? (process.Node is { IsRunning: true, Role: Role.Leader } node ? node.ElectionTimeout * ElectionTimeoutsPerTakeover : null);

    public void Add(long id)
    {
        const int MaxLeases = 100;
        _ids.Remove(id);
        if (_ids.Count == MaxLeases) _ids.RemoveAt(0);
        _ids.Add(id);
    }
}
