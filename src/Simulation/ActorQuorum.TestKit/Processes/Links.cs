namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// The state of the directed links in a simulated network: their latency, their loss rate and which of them are cut. The simulated networks
/// use it to decide whether and when a message arrives.
/// </summary>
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

    /// <summary>Cuts these links, and restores those that the previous partition had cut.</summary>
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
