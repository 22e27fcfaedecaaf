namespace ActorQuorum.TestKit.Processes;

/// <summary>The links between the nodes of a simulated network, with their latencies, losses and cuts.</summary>
internal sealed class Links<TNode>(Simulation simulation)
    where TNode : notnull
{
    private static readonly TimeSpan s_defaultMaxLatency = TimeSpan.FromMilliseconds(2);
    private readonly Dictionary<(TNode From, TNode To), TimeSpan> _lastDelivery = [];
    private readonly HashSet<(TNode From, TNode To)> _cuts = [];
    private HashSet<(TNode From, TNode To)> _partition = [];

    public TimeSpan MinLatency { get; set; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The maximum latency, excluding time spent queued behind earlier messages.</summary>
    public TimeSpan MaxLatency { get; set; } = s_defaultMaxLatency;

    public int LostPerThousand { get; set; }

    public void Cut(TNode from, TNode to) => _cuts.Add((from, to));

    /// <summary>Cuts these links instead of those of the previous partition.</summary>
    public void Partition(IEnumerable<(TNode From, TNode To)> links) => _partition = [.. links];

    public bool IsCut(TNode from, TNode to) =>
        (_cuts.Count > 0 && _cuts.Contains((from, to))) || (_partition.Count > 0 && _partition.Contains((from, to)));

    /// <summary>Removes all cuts, losses and delays.</summary>
    public void Heal()
    {
        _cuts.Clear();
        _partition.Clear();
        LostPerThousand = 0;
        MaxLatency = s_defaultMaxLatency;
    }

    public bool Chance(int perThousand) => perThousand > 0 && simulation.Random.Below(1000) < perThousand;

    /// <summary>
    /// Returns a random delay for the next message, which occupies the link for <paramref name="transmission"/>. The link
    /// preserves message order, like TCP.
    /// </summary>
    public TimeSpan RandomDelay(TNode from, TNode to, TimeSpan extra = default, TimeSpan transmission = default)
    {
        var due = simulation.Now + extra + simulation.Random.Between(MinLatency, MaxLatency);
        if (_lastDelivery.TryGetValue((from, to), out var last) && last > due) due = last;
        due += transmission;
        _lastDelivery[(from, to)] = due;
        return due - simulation.Now;
    }
}
