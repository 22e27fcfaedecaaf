using ActorQuorum.Core.Raft;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Reports replication lag to the operator: connected followers that lack entries committed more than <see cref="MaxLag"/> ago, and this
/// node itself if it has not applied entries of that age. Lag is measured in time, because the meaning of an entry count depends on the
/// load. The <see cref="ElectionActor"/> calls it on each tick.
/// </summary>
/// <remarks>
/// A follower's own commit index never exceeds its log, so it stands still while the follower waits for a snapshot or for entries. The
/// follower therefore also measures itself against the applied index in the leader's heartbeats.
/// </remarks>
internal sealed class ReplicationLagMonitor(ReplicaView replica, ProblemRegistry problems)
{
    private const string Remedy = "If the lag does not shrink, check that member's log, disk, CPU and network, or reduce the write load.";

    public static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(15);

    /// <summary>
    /// A follower that has been silent for longer counts as down rather than lagging, and is reported as a connection problem instead.
    /// </summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(5);

    private readonly Throttle _checkThrottle = new(TimeSpan.FromSeconds(1));

    /// <summary>The commit index at each check of the last <see cref="MaxLag"/>.</summary>
    private readonly Queue<(TimeSpan Time, long Index)> _recentCommits = [];

    /// <summary>The last index that was known to be committed <see cref="MaxLag"/> ago.</summary>
    private long _overdueIndex;
    private long _leaderAppliedIndex;

    /// <summary>When each follower was last caught up or down. Counting from then gives a returning follower time to catch up.</summary>
    private Dictionary<MemberId, TimeSpan> _notBehindAt = [];

    public void OnLeaderApplied(long index) => _leaderAppliedIndex = index;

    /// <summary>Forgets the former leader's index, because a rollback to copied data directories can have undone its entries.</summary>
    public void OnLeaderChanged() => _leaderAppliedIndex = 0;

    public void Check(long ownCommitIndex, IReadOnlyList<Progress> followers, TimeSpan now)
    {
        if (!_checkThrottle.Allows(now)) return;
        var commitIndex = Math.Max(ownCommitIndex, _leaderAppliedIndex);
        _recentCommits.Enqueue((now, commitIndex));
        while (now - _recentCommits.Peek().Time >= MaxLag) _overdueIndex = _recentCommits.Dequeue().Index;
        _overdueIndex = Math.Min(_overdueIndex, commitIndex);
        var applied = replica.State.AppliedIndex;
        var ownLag = applied >= _overdueIndex || replica.IsStartingSlowly
            ? null
            : $"{replica.Name} is more than {MaxLag.TotalSeconds} s behind: it has not applied {commitIndex - applied} entries.";
        problems.SetOrClear(ProblemKind.ApplyingBehind, ownLag, Remedy);
        var followerLag = FindBehind(commitIndex, followers, now) is [_, ..] behind
            ? $"The leader {replica.Name} has followers that are more than {MaxLag.TotalSeconds} s behind: {string.Join(", ", behind)}."
            : null;
        problems.SetOrClear(ProblemKind.FollowersBehind, followerLag, Remedy);
    }

    private List<string> FindBehind(long commitIndex, IReadOnlyList<Progress> followers, TimeSpan now)
    {
        var earlier = _notBehindAt;
        _notBehindAt = [];
        List<string> behind = [];
        foreach (var follower in followers)
        {
            var isBehind = follower.MatchIndex < _overdueIndex && now - follower.LastHeard <= s_maxSilence;
            var since = _notBehindAt[follower.Id] = isBehind ? earlier.GetValueOrDefault(follower.Id, now) : now;
            if (now - since >= MaxLag) behind.Add($"{replica.NameOf(follower.Id)} lacks {commitIndex - follower.MatchIndex} entries");
        }

        return behind;
    }
}
