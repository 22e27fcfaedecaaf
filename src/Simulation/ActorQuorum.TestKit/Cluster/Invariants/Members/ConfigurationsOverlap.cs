using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Raft §6: two successive committed configurations can never have disjoint majorities. The voters change only through joint
/// consensus. A new member starts as a learner, and its data directory must be registered before it becomes a voter.
/// </summary>
internal sealed class ConfigurationsOverlap(CommittedIsDurable committed, CoverageCounts coverage) : ClusterInvariant
{
    private Membership? _last;
    private int _checkedCount = committed.Entries.Count;

    public override void Changed(SimulatedNode node, CoreView before)
    {
        for (; _checkedCount < committed.Entries.Count; _checkedCount++)
        {
            var entry = committed.Entries[_checkedCount].Entry;
            if (entry.Kind != EntryKind.Configuration) continue;
            var next = Membership.Decode(entry.Payload.Span);
            if (_last is { } last) Check(last, next, entry.Index);
            if (next.IsJoint) coverage.JointChanges++;
            if (next is { IsJoint: true, Voters.Length: 1 }) coverage.ShrinksToOneVoter++;
            if (next.Outgoing.Length == 1) coverage.GrowthsFromOneVoter++;
            _last = next;
        }
    }

    private void Check(Membership last, Membership next, long index)
    {
        var entersJoint = next.IsJoint && !last.IsJoint && HaveSameIds(next.Outgoing, last.Voters);
        var isSame = !next.IsJoint && HaveSameIds(next.Voters, last.Voters);
        Require(
            entersJoint || isSame,
            $"the configuration at {index} ({Majority.Describe(next)}) follows ({Majority.Describe(last)}) without a joint step");

        // Check each member that becomes a voter. An incarnation (data directory ID) of zero means that no directory is registered.
        foreach (var member in next.Members)
        {
            if (member.IsLearner || last.Find(member.Id) is { IsLearner: false }) continue;
            Require(last.Find(member.Id) is not null, $"{member.Id} can vote from {index} on, but was never a learner");
            Require(member.Incarnation != 0, $"{member.Id} can vote from {index} on, but is not bound to a data directory");
        }
    }

    private static bool HaveSameIds(IEnumerable<Voter> left, IEnumerable<Voter> right) =>
        left.Select(member => member.Id).SequenceEqual(right.Select(member => member.Id));
}
