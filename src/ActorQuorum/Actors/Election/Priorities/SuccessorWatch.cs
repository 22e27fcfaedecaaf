using ActorQuorum.Core.Raft;
using ActorQuorum.NodeState;

namespace ActorQuorum.Actors.Election.Priorities;

/// <summary>Tracks, for one term of this leader, since when each follower with a higher priority has been ready to take over.</summary>
internal sealed class SuccessorWatch(NodeSetup node, RaftCore core, TimeSpan start)
{
    private readonly TimeSpan _timeout = node.Options.Election.Timeout;
    private readonly TrailingIndex _appended = new(node.Options.Election.Timeout, core.Log.LastIndex);
    private readonly Dictionary<MemberId, TimeSpan> _readySince = [];
    private readonly HashSet<MemberId> _absentees = [];

    public long Term { get; } = core.Term;

    public TimeSpan Start => start;

    /// <summary>Returns null if the member is not ready.</summary>
    public TimeSpan? GetReadySince(MemberId member) => _readySince.TryGetValue(member, out var since) ? since : null;

    /// <summary>Whether the member has been silent or disconnected in this term, as it is during a restart.</summary>
    public bool WasAbsent(MemberId member) => _absentees.Contains(member);

    public void RecordAbsence(MemberId member)
    {
        _absentees.Add(member);
        Reset(member);
    }

    public void Reset(MemberId member) => _readySince.Remove(member);

    public void Update(TimeSpan now)
    {
        _appended.Follow(core.Log.LastIndex, now);
        foreach (var follower in core.Followers)
        {
            if (IsSilent(follower, now)) RecordAbsence(follower.Id);
            else if (IsReady(follower, now)) _readySince.TryAdd(follower.Id, now);
            else Reset(follower.Id);
        }
    }

    private bool IsReady(Progress follower, TimeSpan now) =>
        follower.Priority > node.Options.Election.Priority && IsVoting(follower) && follower.MatchIndex >= _appended.Value
        && !NodeFitness.HasAlarm(node.View, follower.Id) && IsFullyConnected(follower, now);

    /// <summary>
    /// Whether the follower reaches every voter that this leader reaches. A voter that is down therefore prevents nothing. A follower of
    /// an older release cannot tell, and is trusted.
    /// </summary>
    private bool IsFullyConnected(Progress follower, TimeSpan now) =>
        follower.LastReply?.Candidacy is not { Reaches: var reached }
        || (reached.Contains(core.Self) && core.Followers.All(other =>
            other == follower || !IsVoting(other) || IsSilent(other, now) || reached.Contains(other.Id)));

    private bool IsVoting(Progress follower) => core.Membership.IsVoter(follower.Id) && core.CountsForQuorum(follower);

    private bool IsSilent(Progress follower, TimeSpan now) => now - follower.LastHeard >= _timeout;
}
