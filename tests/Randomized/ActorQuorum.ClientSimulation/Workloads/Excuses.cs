using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.ClientSimulation.Workloads;

/// <summary>Knows when a client could reach no quorum. Only then may it fail a call, or lose a lock.</summary>
internal sealed class Excuses(SimulatedCluster cluster)
{
    /// <summary>While a quorum is reachable, a client finds it within this time.</summary>
    public static readonly TimeSpan MaxSearch = TimeSpan.FromSeconds(5);

    private readonly List<(string? Client, TimeSpan Until)> _outages = [];
    private readonly Dictionary<string, TimeSpan> _blockedUntil = [];

    /// <summary>Records an outage that begins now. If <paramref name="client"/> is null, it affects all.</summary>
    public void Add(string? client, TimeSpan duration) => _outages.Add((client, cluster.Now + duration));

    /// <summary>A blocked pool excuses calls and watches, but neither a lost lock nor a late signal.</summary>
    public void AddBlockedPool(string client, TimeSpan duration) => _blockedUntil[client] = cluster.Now + duration;

    public TimeSpan GetUnblockedTime(string client) => cluster.Now - _blockedUntil.GetValueOrDefault(client);

    /// <summary>Returns for how long no client has had an excuse.</summary>
    public TimeSpan GetCalmTime() =>
        cluster.Now - _outages.Select(outage => outage.Until).Concat(_blockedUntil.Values).DefaultIfEmpty().Max();

    /// <summary>Returns for how long a client has been able to reach a quorum.</summary>
    public TimeSpan GetReachableTime(string client) =>
        cluster.Now
        - _outages.Where(outage => outage.Client is null || outage.Client == client).Select(outage => outage.Until).DefaultIfEmpty().Max();
}
