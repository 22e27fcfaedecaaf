using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Turns;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// The follower's part of leader priorities (docs/internals/protocols.md, "Priorities"). It has no effect while this member and its leader
/// both have the default priority, unless its disk is slow.
/// </summary>
internal sealed class OwnCandidacy(RaftOptions options)
{
    /// <summary>A slow member, or one with priority 0, uses one election deadline in this many. Another has usually won by then.</summary>
    private const int DeadlinesPerAttempt = 3;

    /// <summary>An answer is valid for one election timeout, so a single lost probe does not matter.</summary>
    private const int ProbesPerTimeout = 3;

    private readonly SortedDictionary<MemberId, TimeSpan> _answers = [];
    private TimeSpan _nextProbe;
    private int _deadlines;

    public void LeaderHeard() => _deadlines = 0;

    /// <summary>Counts an election deadline (Raft §5.2). Returns true if this member leaves the election to the others.</summary>
    public bool SkipDeadline(bool isSlow) =>
        (isSlow || options.Priority == 0) && (_deadlines = (_deadlines + 1) % DeadlinesPerAttempt) != 0;

    /// <summary>Returns true if it is time to check which voters answer this member.</summary>
    public bool TryBeginProbe(Heartbeat heartbeat, TimeSpan now)
    {
        if (!Outranks(heartbeat) || now < _nextProbe) return false;
        _nextProbe = now + options.ElectionTimeout / ProbesPerTimeout;
        return true;
    }

    public void RecordAnswer(MemberId member, TimeSpan now) => _answers[member] = now;

    /// <summary>Returns the candidacy for the reply to a heartbeat, or null if the leader can assume the default one.</summary>
    public Candidacy? Describe(Heartbeat heartbeat, bool isFit, bool isSlow, TimeSpan now) =>
        !isSlow && options.Priority == Candidacy.DefaultPriority && heartbeat.Priority == Candidacy.DefaultPriority
            ? null
            : new(options.Priority, isFit, Outranks(heartbeat) ? ListReached(now) : []);

    private ImmutableArray<MemberId> ListReached(TimeSpan now) => [.. _answers.Keys.Where(member => Reaches(member, now))];

    private bool Outranks(Heartbeat heartbeat) => options.Priority > heartbeat.Priority;

    private bool Reaches(MemberId member, TimeSpan now) => now - _answers[member] < options.ElectionTimeout;
}
