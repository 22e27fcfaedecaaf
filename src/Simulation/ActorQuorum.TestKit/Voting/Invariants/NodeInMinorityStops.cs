using ActorQuorum.Core.Voting;

namespace ActorQuorum.TestKit.Voting.Invariants;

/// <summary>
/// Invariant of the simulated broadcast election: a node that sees at least as many unreachable members as live ones must stop soon. If it
/// is configured to wait instead, it must not act as master.
/// </summary>
internal sealed class NodeInMinorityStops(VotingCluster cluster) : VotingInvariant
{
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a node may remain in the minority before it must stop. This exceeds the time for which a node waits for a member that has
    /// never responded.
    /// </summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);
    private readonly SortedDictionary<int, (MemberId Member, TimeSpan CheckedAt, TimeSpan Since)> _seen = [];

    public override void Stepped(SimulatedVoter voter, VoterView before, VoterView now)
    {
        var (memberId, checkedAt, since) = _seen.GetValueOrDefault(voter.Number);
        if (memberId == now.Id && cluster.Now - checkedAt < s_checkInterval) return;

        // Restart the timeout if the node was restarted, paused or delayed since the last check.
        var restartsTimeout = memberId != now.Id || cluster.Now - checkedAt > 2 * s_checkInterval || voter.MaxTurnDelay > TimeSpan.Zero;
        if (restartsTimeout || !IsMinority(voter.Core)) since = cluster.Now;
        _seen[voter.Number] = (now.Id, cluster.Now, since);
        if (cluster.Now - since < s_timeout) return;
        Require(
            voter.Core.IsLeaving || (voter.WaitsInMinority && !voter.IsActing),
            $"{voter} has seen more lost than live for {cluster.Now - since}");
    }

    private static bool IsMinority(VotingCore core)
    {
        // A node without an epoch has not joined a group yet, so it has no member list (roster).
        if (core.Epoch.IsNone) return false;
        var live = 1;
        var lost = 0;
        foreach (var other in core.Others)
        {
            if (!other.IsInRoster) continue;

            // A member that is only Known (neither live nor lost) also counts as live if it has restarted under a new ID, and that new
            // process is live.
            var hasReturned = other.State == MemberState.Known
                && core.Others.Any(candidate => candidate.State == MemberState.Live && candidate.Member.IsRestartOf(other.Member));
            if (other.State == MemberState.Live || hasReturned) live++;
            else if (other.State == MemberState.Lost) lost++;
        }

        return live <= lost;
    }
}
