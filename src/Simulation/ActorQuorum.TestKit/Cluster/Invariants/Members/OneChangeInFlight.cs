using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Raft §6: a leader appends a configuration only after both the previous configuration and an entry of the leader's own term are
/// committed.
/// </summary>
internal sealed class OneChangeInFlight(CoverageCounts coverage) : ClusterInvariant
{
    /// <summary>The log index of each node's latest configuration at the previous check, by node number.</summary>
    private readonly SortedDictionary<int, long> _configurationIndexes = [];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        var last = _configurationIndexes.GetValueOrDefault(node.Number);
        _configurationIndexes[node.Number] = core.MembershipIndex;
        var isStillLeader = core.Role == Role.Leader && before.IsLeaderIn(core.Term);
        if (!isStillLeader || core.MembershipIndex == last) return;
        coverage.Changes++;
        if (last == 0) return;
        Require(
            last <= core.CommitIndex,
            $"{node.Name} changes the members at {core.MembershipIndex}, but the last change at {last} is not committed");
        Require(
            core.Log.TermAt(core.CommitIndex) == core.Term,
            $"{node.Name} changes the members at {core.MembershipIndex} in term {core.Term}, but has not committed an entry of that term");
    }

    public override void Crashed(SimulatedNode node) => _configurationIndexes.Remove(node.Number);
}
