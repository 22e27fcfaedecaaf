using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// A sliding window of one member's status reports, from which <see cref="ClusterObserver"/> calculates the rates and latencies on the
/// dashboard.
/// </summary>
internal sealed class ObservedMember(PolledMember firstPoll)
{
    /// <summary>How long a connected member may fail to respond before it is shown as silent. Allows one or two missed polls.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    private const int MaxSummaries = 6;

    private readonly Queue<PeerSummary> _summaries = new();
    private TimeSpan? _lastResponseAt;
    private PolledMember _lastPoll = firstPoll;

    public MemberInfo Info => _lastPoll.Member;

    /// <summary>The time since the member last responded, or null if it never has.</summary>
    public TimeSpan? Silence { get; private set; }

    /// <summary>The member's latest state, or null if it is not responding.</summary>
    public PeerSummary? Summary { get; private set; }

    /// <summary>The highest feature level that the member supports, or null if it is not connected.</summary>
    public int? SupportedLevel => _lastPoll.SupportedLevel;

    /// <summary>The member's Raft role, or "silent" or "unreachable" if it is not responding.</summary>
    public string Role => Summary switch
    {
        null => _lastPoll.IsConnected ? "silent" : "unreachable",
        { Role: ActorQuorum.Role.Leader } => "leader",
        { Role: ActorQuorum.Role.Follower } => Info.IsLearner ? "learner" : "follower",
        _ => "candidate",
    };

    /// <summary>The average requests per second over the last few seconds. Null until there are two samples.</summary>
    public double? RequestRate => _summaries.Count > 1 && _summaries.Peek() is var first && Summary is { } last
        ? (last.Requests - first.Requests) / (last.Uptime - first.Uptime).TotalSeconds
        : null;

    /// <summary>A histogram of recent flush durations, or of all flushes since startup if none are recent.</summary>
    public IReadOnlyList<long> Flushes => GetRecentCounts(summary => summary.FlushDurations);

    /// <summary>A histogram of recent write durations. Only the leader records writes.</summary>
    public IReadOnlyList<long> Writes => GetRecentCounts(summary => summary.WriteDurations);

    public void Add(PolledMember polled, TimeSpan now)
    {
        _lastPoll = polled;
        if (polled.Summary is { } summary)
        {
            // A restart resets the member's counters, so discard the earlier samples.
            if (summary.Uptime <= Summary?.Uptime) _summaries.Clear();
            if (_summaries.Count == MaxSummaries) _summaries.Dequeue();
            _summaries.Enqueue(summary);
            (Summary, _lastResponseAt) = (summary, now);
        }
        else if (!polled.IsConnected || now - _lastResponseAt > s_timeout)
        {
            Summary = null;
            _summaries.Clear();
        }

        Silence = now - _lastResponseAt;
    }

    private IReadOnlyList<long> GetRecentCounts(Func<PeerSummary, IReadOnlyList<long>> getCounts) =>
        Summary is null ? [] : DurationBuckets.GetRecentOrAll(getCounts(_summaries.Peek()), getCounts(Summary));
}
