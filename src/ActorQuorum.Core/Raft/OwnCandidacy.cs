using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// The follower's side of leader priorities in <see cref="RaftCore"/>, an extension of Raft that lets operators prefer some members as the
/// leader.
/// </summary>
/// <remarks>
/// A follower with a higher priority than its leader probes which voters it can reach, and reports that in its heartbeat replies as a
/// <see cref="Candidacy"/>, so that the leader can decide whether to transfer leadership. A member with priority 0 or a slow disk skips
/// most election deadlines. With default priorities and a normal disk, this class has no effect.
/// </remarks>
internal sealed class OwnCandidacy(RaftOptions options)
{
    /// <summary>
    /// A member with a slow disk or priority 0 campaigns only at every third election deadline, by which time another member has usually
    /// won.
    /// </summary>
    private const int DeadlinesPerAttempt = 3;

    /// <summary>
    /// The number of probes per election timeout. A response stays valid for a whole timeout, so a single lost probe does not matter.
    /// </summary>
    private const int ProbesPerTimeout = 3;

    private readonly SortedDictionary<MemberId, TimeSpan> _lastResponseAt = [];
    private TimeSpan _nextProbe;

    /// <summary>The election deadlines since this member last heard a leader, modulo <see cref="DeadlinesPerAttempt"/>.</summary>
    private int _deadlines;

    public void LeaderHeard() => _deadlines = 0;

    /// <summary>
    /// Counts an election deadline (Raft §5.2). Returns true if this member leaves the election to the others, which a member with a slow
    /// disk or priority 0 does at two of every three deadlines.
    /// </summary>
    public bool SkipDeadline(bool isSlow) =>
        (isSlow || options.Priority == 0) && (_deadlines = (_deadlines + 1) % DeadlinesPerAttempt) != 0;

    /// <summary>Returns true if it is time to probe which voters this member can reach.</summary>
    public bool TryBeginProbe(Heartbeat heartbeat, TimeSpan now)
    {
        if (!Outranks(heartbeat) || now < _nextProbe) return false;
        _nextProbe = now + options.ElectionTimeout / ProbesPerTimeout;
        return true;
    }

    public void RecordResponse(MemberId member, TimeSpan now) => _lastResponseAt[member] = now;

    /// <summary>
    /// Returns what to report in the reply to a heartbeat, or null if both members have the default priority and the disk is not slow.
    /// </summary>
    /// <param name="heartbeat">The leader's heartbeat.</param>
    /// <param name="isFit">Whether this member is healthy enough to lead.</param>
    /// <param name="isSlow">Whether this member's disk is slow.</param>
    /// <param name="now">The current time.</param>
    public Candidacy? Describe(Heartbeat heartbeat, bool isFit, bool isSlow, TimeSpan now) =>
        !isSlow && options.Priority == Candidacy.DefaultPriority && heartbeat.Priority == Candidacy.DefaultPriority
            ? null
            : new(options.Priority, isFit, Outranks(heartbeat) ? ListReached(now) : []);

    private ImmutableArray<MemberId> ListReached(TimeSpan now) =>
        [.. _lastResponseAt.Keys.Where(member => now - _lastResponseAt[member] < options.ElectionTimeout)];

    private bool Outranks(Heartbeat heartbeat) => options.Priority > heartbeat.Priority;
}
