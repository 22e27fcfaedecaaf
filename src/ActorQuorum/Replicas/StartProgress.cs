using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Etcd;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Replicas;

/// <summary>Estimates the work of replaying the log entries that a node has found on its disk at startup.</summary>
internal static class RecoveredEntries
{
    /// <summary>Whether replaying the entries after the snapshot takes too long for a request to wait for it.</summary>
    public static bool IsLongReplay(this DurableState durable)
    {
        const int LongEntries = 1000;
        const long LongBytes = 4 << 20;
        return durable.LastIndex - durable.Snapshot.Index >= LongEntries
            || durable.Entries.Where(entry => entry.Index > durable.Snapshot.Index).Sum(entry => (long)entry.SizeBytes) >= LongBytes;
    }
}

/// <summary>
/// Tracks a node from the opening of its ports until it serves reads, and reports the progress of a slow start in the log and as a problem
/// (a named condition that operators see). <c>StartupMonitor</c> calls <see cref="Update"/> periodically.
/// </summary>
/// <remarks>
/// The commit index is not persisted, so a start has three phases: the node waits for a leader, replays its own log up to <c>ReplayEnd</c>,
/// and then catches up with the entries that it has missed. All timestamps are measured from the first call of <see cref="Update"/>.
/// </remarks>
internal sealed class StartProgress(
    ReplicaView replica, ElectionOptions electionOptions, WritableLifecycleStatus lifecycleStatus,
    ProblemRegistry problems, ILogger logger, bool isLongReplay)
{
    public static readonly TimeSpan LogPeriod = TimeSpan.FromSeconds(3);

    /// <summary>A start with a short log is reported only if it takes longer than this with a leader.</summary>
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Startup stops waiting for the replay if no entry is applied for this long, for example while the leader's snapshot arrives.
    /// </summary>
    private static readonly TimeSpan s_maxStall = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a replay may lack a leader, or be blocked, before startup stops waiting for it. It allows for an election.
    /// </summary>
    private readonly TimeSpan _gracePeriod = TimeSpan.FromSeconds(1) + (3 * electionOptions.Timeout);

    /// <summary>The last index in the node's snapshot, after which the replay begins.</summary>
    private readonly long _firstIndex = replica.FirstSnapshot.Index;

    /// <summary>The applied index that the previous update saw.</summary>
    private long _appliedIndex;

    /// <summary>When the applied index last changed. The time since then is how long the replay has stalled.</summary>
    private TimeSpan _advancedAt;

    /// <summary>The last update that found a leader. The time since then is how long the node has been without one.</summary>
    private TimeSpan _leaderSeenAt;

    /// <summary>The last update that found no leader. The time since then is how long the node has had one.</summary>
    private TimeSpan _lastLeaderlessAt;

    /// <summary>
    /// The last update at which the node was not blocked, so the time since then is how long it has been blocked. A node is blocked while
    /// its next entry needs a stored value that is unreadable, or while it cannot install the leader's snapshot.
    /// </summary>
    private TimeSpan _unblockedAt;

    /// <summary>The earliest time for the next progress line in the log.</summary>
    private TimeSpan _nextLogAt = LogPeriod;

    /// <summary>The commit index of the first leader. The node serves reads when it has applied this index.</summary>
    public long? LeaderIndex { get; set; }

    public bool HasStarted { get; private set; }

    /// <summary>
    /// Whether startup should keep waiting: a long replay is running, or is likely to begin without another member being started.
    /// </summary>
    public bool IsWorthWaiting { get; private set; }

    /// <summary>Updates the properties and the reported progress.</summary>
    /// <param name="now">The time since the first call.</param>
    public void Update(TimeSpan now)
    {
        var applied = replica.State.AppliedIndex;
        var hasLeader = !replica.Core.Leader.IsNone;
        var replayEnd = replica.ReplayEnd;
        if (applied != _appliedIndex) _advancedAt = now;
        _appliedIndex = applied;
        if (hasLeader) _leaderSeenAt = now;
        else _lastLeaderlessAt = now;

        // Neither cause of blocking applies: no unreadable value (Values.Blocking), and no failed snapshot installation (CannotCatchUp).
        if (replica.Values?.Blocking is null && !replica.CannotCatchUp) _unblockedAt = now;

        // Stop waiting for a blocked node, which reports its own problem and must finish starting to accept the operator's commands.
        var isBlocked = now - _unblockedAt > _gracePeriod;
        var isReplaying = applied < replayEnd;
        HasStarted = hasLeader && !isReplaying && applied >= LeaderIndex;

        // Wait for a long replay unless the node has been blocked or without a leader for the grace period, or the replay has stalled.
        IsWorthWaiting = isLongReplay && isReplaying && !isBlocked && now - _leaderSeenAt <= _gracePeriod
            && now - _advancedAt <= s_maxStall;

        // The start is slow during a long replay, or if the node has had a leader for s_quietTime and is still behind.
        var isSlow = (isLongReplay && isReplaying) || (now - _lastLeaderlessAt > s_quietTime && (isReplaying || applied < LeaderIndex));
        if (!isSlow || isBlocked)
        {
            End();
            if (HasStarted) logger.LogInformation("{Node} has started and is serving reads", replica.Name);
            return;
        }

        var progress = $"{replica.Name}{EtcdErrors.Starting}{Describe(hasLeader, applied, replayEnd)}.";
        lifecycleStatus.StartProgress = progress;
        problems.Set(new(
            ProblemKind.Starting, progress,
            hasLeader ? "Wait, or use another member." : "Check that a majority of the members is running and connected."));

        // A missing leader is reported as a separate problem.
        if (!hasLeader || now < _nextLogAt) return;
        _nextLogAt = now + LogPeriod;
        logger.LogInformation("{Progress}", progress.TrimEnd('.'));
    }

    /// <summary>Stops reporting the progress.</summary>
    public void End()
    {
        lifecycleStatus.StartProgress = null;
        problems.Clear(ProblemKind.Starting);
    }

    private string Describe(bool hasLeader, long applied, long replayEnd)
    {
        var (done, total) = (applied - _firstIndex, replayEnd - _firstIndex);
        return !hasLeader ? $"it needs a leader before it can replay {total - done} entries of its log"
            : done < total ? $"it has replayed {100 * done / total}% of its log ({done} of {total} entries)"
            : $"it is catching up with the leader, and has applied entry {applied} of {LeaderIndex}";
    }
}
