namespace ActorQuorum.Cli.Bench;

/// <summary>The latencies and error counts that <c>aq bench</c> measures on one connection, or their totals over all connections.</summary>
internal sealed class LoadCounts
{
    private const int MaxReasons = 20;

    private readonly LatencyHistogram[] _latencies = [new(), new()];
    private readonly Dictionary<string, long> _reasons = [];
    private readonly Lock _gate = new();

    public long Errors { get; private set; }

    public long NotFound { get; set; }

    /// <summary>The number of requests that were still in flight when the run ended.</summary>
    public long PendingAtEnd { get; set; }

    /// <summary>The error messages with their counts, most frequent first.</summary>
    public IReadOnlyList<KeyValuePair<string, long>> Reasons
    {
        get
        {
            lock (_gate) return [.. _reasons.OrderByDescending(reason => reason.Value)];
        }
    }

    public LatencyHistogram GetLatencies(LoadKind kind) => _latencies[(int)kind];

    public LatencyHistogram GetAllLatencies()
    {
        var all = new LatencyHistogram();
        foreach (var latencies in _latencies) all.Add(latencies);
        return all;
    }

    public void RecordFailure(string reason, long count)
    {
        Errors += count;
        AddReason(reason, count);
    }

    public void Add(LoadCounts other)
    {
        for (var kind = 0; kind < _latencies.Length; kind++) _latencies[kind].Add(other._latencies[kind]);
        NotFound += other.NotFound;
        PendingAtEnd += other.PendingAtEnd;
        Errors += other.Errors;
        foreach (var (reason, count) in other.Reasons) AddReason(reason, count);
    }

    private void AddReason(string reason, long count)
    {
        lock (_gate)
        {
            if (_reasons.Count < MaxReasons || _reasons.ContainsKey(reason)) _reasons[reason] = _reasons.GetValueOrDefault(reason) + count;
        }
    }
}
