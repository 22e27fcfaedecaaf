using ActorQuorum.Core.Raft;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Reports replication lag to the operator: connected followers that lack entries committed more than <see cref="MaxLag"/> ago, and this
/// node itself if it has not applied entries of that age. Lag is measured in time, because the meaning of an entry count depends on the
/// load. The <see cref="ElectionActor"/> calls it on each tick.
/// </summary>
internal sealed class ReplicationLagMonitor(Replica replica)
{
    public static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(15);

    /// <summary>
    /// A follower that has been silent for longer counts as down rather than lagging, and is reported as a connection problem instead.
    /// </summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly TrailingIndex _committed = new(MaxLag, 0);

    /// <summary>When each follower was last caught up or down. Counting from then gives a returning follower time to catch up.</summary>
    private Dictionary<MemberId, TimeSpan> _notBehindAt = [];
    private TimeSpan _nextAt;

    public void Check(long commitIndex, IReadOnlyList<Progress> followers, TimeSpan now)
    {
        if (now < _nextAt) return;
        _nextAt = now + s_period;
        _committed.Follow(commitIndex, now);
        var applied = replica.View.State.AppliedIndex;
        Report(ProblemKind.ApplyingBehind, applied >= _committed.Value || replica.View.Problems.Find(ProblemKind.Starting) is not null
            ? null
            : $"{replica.Name} is more than {MaxLag.TotalSeconds} s behind: it has not applied {commitIndex - applied} entries.");
        Report(ProblemKind.FollowersBehind, FindBehind(commitIndex, followers, now) is [_, ..] behind
            ? $"The leader {replica.Name} has followers that are more than {MaxLag.TotalSeconds} s behind: {string.Join(", ", behind)}."
            : null);
    }

    private List<string> FindBehind(long commitIndex, IReadOnlyList<Progress> followers, TimeSpan now)
    {
        var earlier = _notBehindAt;
        _notBehindAt = [];
        List<string> behind = [];
        foreach (var follower in followers)
        {
            var isBehind = follower.MatchIndex < _committed.Value && now - follower.LastHeard <= s_maxSilence;
            var since = _notBehindAt[follower.Id] = isBehind ? earlier.GetValueOrDefault(follower.Id, now) : now;
            if (now - since >= MaxLag) behind.Add($"{replica.NameOf(follower.Id)} lacks {commitIndex - follower.MatchIndex} entries");
        }

        return behind;
    }

    private void Report(ProblemKind kind, string? description)
    {
        const string Remedy = "If the lag does not shrink, check that member's log, disk, CPU and network, or reduce the write load.";
        replica.View.Problems.SetOrClear(kind, description, Remedy);
    }
}
