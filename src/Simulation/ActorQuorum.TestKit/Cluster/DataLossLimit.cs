using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Keeps the faults and the membership changes of a simulation within the manual's assumption about disks: fewer than half of the voters
/// have lost or rolled back their files at a time. The one exception is a partial loss on one of two voters, which is safe as long as both
/// run. See "Assumptions" in docs/reference/key-value-store.md.
/// </summary>
/// <remarks>
/// The limit applies to every set of voters that the cluster may come to depend on: both halves of a joint configuration, configurations
/// that are not committed yet, and the result of changes that were requested. For example, one of three voters may lose its disk, but not
/// while another one is being removed, because one lost disk of two is a lost majority.
/// </remarks>
internal sealed class DataLossLimit(SimulatedCluster cluster)
{
    /// <summary>How long after a request with an unknown outcome a delayed message or a paused node can still start the change.</summary>
    private static readonly TimeSpan s_maxRequestDelay = TimeSpan.FromSeconds(10);

    private readonly List<RequestedChange> _requested = [];

    /// <summary>Whether the node may suffer this loss now, in addition to the losses from which the cluster has not recovered.</summary>
    /// <remarks>Assumption: no disk is lost during the bootstrap, which ends with the first commit.</remarks>
    public bool Allows(SimulatedNode node, DataLoss loss) => cluster.Committed > 0 && Holds(changed: [], node, loss);

    /// <summary>Whether these members may be removed or promoted now.</summary>
    public bool AllowsChangeOf(IEnumerable<MemberId> members) => Holds(members, victim: null, DataLoss.None);

    /// <summary>Records a request to remove or promote members.</summary>
    public void Expect(SimulatedRequest request, IReadOnlyList<MemberId> members) => _requested.Add(new(request, members, cluster.Now));

    /// <summary>Returns what a node has lost, from the point of view of a configuration.</summary>
    public static DataLoss GetLoss(SimulatedNode node, Membership membership)
    {
        var registered = membership.GetIncarnation(node.Id);
        var isReplaced = registered != 0 && registered != node.Incarnation;
        var isEmpty = node.HasLostDirectory || node.HasLostFiles || !(node.IsDurable || node.IsRunning);
        if (isReplaced || isEmpty || node.IsOnRolledBackDisk) return DataLoss.Total;
        return node.HasCopiedFiles || node.Values.HasCorruption ? DataLoss.Partial : DataLoss.None;
    }

    private bool Holds(IEnumerable<MemberId> changed, SimulatedNode? victim, DataLoss loss)
    {
        _requested.RemoveAll(change => change.Request is { IsEnded: true, Error: not QuorumError.OutcomeUnknown }
            || (change.Request.IsEnded && cluster.Now - change.SentAt > s_maxRequestDelay));
        HashSet<MemberId> changing = [.. changed, .. _requested.SelectMany(change => change.Members)];
        var configurations = cluster.Invariants.Configurations;
        var committed = configurations.Committed ?? Membership.Unbound([.. cluster.Nodes[0].Identity.Members.Select(member => member.Id)]);
        return configurations.Uncommitted.Prepend(committed).All(HoldsIn);

        bool HoldsIn(Membership membership)
        {
            // Assume the worst outcome of each change: intact voters leave, and learners become voters if they have lost data. A learner
            // whose directory was never registered (incarnation zero) cannot be promoted.
            var members = membership.Members
                .Where(member => !member.IsLearner || (member.Incarnation != 0 && (member.IsPending || changing.Contains(member.Id))))
                .Select(member => (Member: member, Loss: GetLossOf(member.Id, membership))).ToList();
            var isOnlyPartial = members.Where(each => each.Loss != DataLoss.None).ToList() is [{ Loss: DataLoss.Partial }];
            return HoldsAmong(member => member.IsVoter) && (!membership.IsJoint || HoldsAmong(member => member.IsOutgoing));

            bool HoldsAmong(Func<ClusterMember, bool> isVoter)
            {
                var affected = members.Count(each => each.Loss != DataLoss.None && (isVoter(each.Member) || each.Member.IsLearner));
                var intact = members.Count(
                    each => each.Loss == DataLoss.None && isVoter(each.Member) && !changing.Contains(each.Member.Id));
                return affected == 0 || intact > affected || (isOnlyPartial && intact == 1);
            }
        }

        DataLoss GetLossOf(MemberId id, Membership membership)
        {
            if (cluster.Nodes.FirstOrDefault(node => node.Id == id) is not { } node) return DataLoss.Total;
            var present = GetLoss(node, membership);
            return node == victim && loss > present ? loss : present;
        }
    }

    private sealed record RequestedChange(SimulatedRequest Request, IReadOnlyList<MemberId> Members, TimeSpan SentAt);
}
