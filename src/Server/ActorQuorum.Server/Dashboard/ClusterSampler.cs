using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Computes one sample for the dashboard's charts from the difference between two successive status polls of all members.
/// <see cref="HistoryRecorder"/> uses it.
/// </summary>
internal sealed class ClusterSampler
{
    /// <summary>
    /// A longer interval between two polls means that the node was paused, so the charts show a gap instead of an average.
    /// </summary>
    private static readonly TimeSpan s_maxPeriod = TimeSpan.FromSeconds(25);

    private Dictionary<MemberId, PeerSummary> _previous = [];
    private TimeSpan? _previousAt;
    private long _lastLedTerm;

    /// <summary>Returns the sample for the interval since the previous poll, or null if there was no recent poll.</summary>
    public HistorySample? Add(NodeStatus status, long keys, ClusterStatusPoll poll, TimeSpan now)
    {
        var current = poll.Members.Where(each => each.Summary is not null).ToDictionary(each => each.Member.Id, each => each.Summary!);
        var (previous, period) = (_previous, now - _previousAt);
        (_previous, _previousAt) = (current, now);

        // The period is null at the first poll, which also fails the comparison.
        if (!(period <= s_maxPeriod) || !current.TryGetValue(status.Self.Id, out var self)) return null;
        var sample = new HistorySample
        {
            AtMs = (long)now.TotalMilliseconds,
            StateSizeBytes = status.StateSizeBytes,
            StoreSizeBytes = status.StoreSizeBytes,
            Keys = keys,
            Lag = current.Values.Max(summary => summary.CommitIndex) - current.Values.Min(summary => summary.AppliedIndex),
            LeaderChanges = CountLeaderChanges(self),
            Leaderless = status.Leader.IsNone,
        };
        Dictionary<MemberId, Activity> activities = [];
        foreach (var (id, summary) in current)
            if (previous.TryGetValue(id, out var before) && Activity.Between(before, summary) is { } activity)
                activities.Add(id, activity);

        // Only the leader counts writes, so a total without it would be far too low.
        if (activities.ContainsKey(sample.Leaderless ? status.Self.Id : status.Leader)) AddActivities(sample, activities.Values);
        return sample;
    }

    private static void AddActivities(HistorySample sample, IReadOnlyCollection<Activity> members)
    {
        sample.RequestsPerSecond = Math.Round(members.Sum(member => member.Requests / member.Seconds), 1);
        sample.WritesPerSecond = Math.Round(members.Sum(member => member.Writes.Sum() / member.Seconds), 1);
        var writes = members.Select(member => member.Writes).Aggregate((sum, counts) => [.. sum.Zip(counts, (one, other) => one + other)]);
        if (GetP99Milliseconds(writes) is { } write) sample.WriteP99Ms = write;
        if (members.Max(member => GetP99Milliseconds(member.Flushes)) is { } flush) sample.FlushP99Ms = flush;
    }

    private static double? GetP99Milliseconds(long[] durations) =>
        DurationBuckets.Quantile(durations, 0.99) is { } seconds ? Math.Round(seconds * 1000, 2) : null;

    /// <summary>Counts the new terms that had a leader. The first leader that a node learns of is not a change.</summary>
    private int CountLeaderChanges(PeerSummary self)
    {
        long[] terms = [.. self.Elections.Where(each => !each.Leader.IsNone && each.Term > _lastLedTerm).Select(each => each.Term)];
        if (terms.Length == 0) return 0;
        var changes = _lastLedTerm == 0 ? terms.Length - 1 : terms.Length;
        _lastLedTerm = terms.Max();
        return changes;
    }

    /// <summary>The change in one member's counters between two polls.</summary>
    private sealed record Activity(double Seconds, long Requests, long[] Writes, long[] Flushes)
    {
        /// <summary>Returns null if the member has restarted, because that resets its counters.</summary>
        public static Activity? Between(PeerSummary before, PeerSummary after)
        {
            var activity = new Activity(
                (after.Uptime - before.Uptime).TotalSeconds, after.Requests - before.Requests,
                DurationBuckets.GetAdded(before.WriteDurations, after.WriteDurations),
                DurationBuckets.GetAdded(before.FlushDurations, after.FlushDurations));
            return activity is { Seconds: > 0, Requests: >= 0 } && activity.Writes.Concat(activity.Flushes).All(count => count >= 0)
                ? activity
                : null;
        }
    }
}
