using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Explorer.Model;

namespace ActorQuorum.Explorer.Liveness;

/// <summary>States the conditions under which the manual promises that a cluster serves (docs/reference/key-value-store.md).</summary>
internal static class Promises
{
    /// <summary>Returns the smallest sets of nodes that are a quorum, whatever has happened to their disks.</summary>
    public static List<NodeSet> ListQuorums(World world)
    {
        var quorums = NodeSet.ListAll(world.Shape.Nodes).Where(set => IsQuorum(world, set, static (_, _) => true)).ToList();
        return quorums.FindAll(set => !quorums.Exists(other => other.IsProperSubsetOf(set)));
    }

    /// <summary>Whether these nodes must serve when they run alone.</summary>
    public static bool MustServe(World world, NodeSet running) =>
        IsQuorum(world, running, static (node, voter) => IsAccepted(node, voter) && node.Disk.Origin is Origin.Original or Origin.Confirmed)
        || CanBootstrap(world, running) || CanAllVote(world, running);

    /// <summary>
    /// Whether a member that has elected itself on a copy must stop, because another voter has a newer log that lists both of them.
    /// </summary>
    public static bool MustStop(World world, Node node, long lastIndex, long lastTerm) => world.Nodes.Any(other =>
        other != node && other is { IsStopped: false, Core: { CanVote: true } core }
        && core.Membership.IsVoter(core.Self) && core.Membership.IsVoter(node.Core.Self) && IsAhead(other, lastIndex, lastTerm));

    private static bool IsQuorum(World world, NodeSet running, Func<Node, Voter, bool> counts) =>
        ListConfigurations(world, running).All(membership =>
            Quorums.IsQuorum(membership, voter => running.Contains(voter.Id) && counts(world[(int)voter.Id.Value], voter)));

    /// <summary>Before the first commit, the initial members need no majority, but one another.</summary>
    private static bool CanBootstrap(World world, NodeSet running) =>
        world.Nodes.Take(world.Shape.Voters).All(node =>
            running.Contains(node.Number) && node.Disk is { IsJoining: false, Origin: Origin.Original }
            && (!node.MayHaveForgotten || !world.History.IsBootstrapped))
        && world.History.Committed.IsEmpty && !world.History.HasRestoredMajority;

    /// <summary>
    /// Copies serve if all members run. After the files of a majority were restored, that holds only if they have the current
    /// configuration, and the remedy is otherwise <c>aq recover</c>.
    /// </summary>
    private static bool CanAllVote(World world, NodeSet running) =>
        running.Count == world.Shape.Nodes
        && ListConfigurations(world, running).All(membership =>
            membership.Members.All(member => TakesPart(world, membership, member)))
        && (!world.History.HasRestoredMajority || HasOneConfiguration(world));

    private static bool HasOneConfiguration(World world) =>
        world.History.MembershipIndex <= 1 && world.Nodes.All(node =>
            node.Core.MembershipIndex <= 1 || node.Core.Membership.Encode().SequenceEqual(world.History.Membership.Encode()));

    /// <summary>A sole voter's copy also waits for a learner that has a newer log, but may not campaign with it yet.</summary>
    private static bool TakesPart(World world, Membership membership, ClusterMember member)
    {
        var node = world[(int)member.Id.Value];
        if (IsAccepted(node, new(member.Id, member.Incarnation))) return true;
        if (!member.IsLearner) return false;
        if (membership is not { IsJoint: false, Voters: [var sole] }) return true;
        var log = world[(int)sole.Id.Value].Core.Log;
        return !node.IsStopped && !IsAhead(node, log.LastIndex, log.LastTerm);
    }

    private static bool IsAhead(Node node, long lastIndex, long lastTerm) =>
        (node.Core.Log.LastTerm, node.Core.Log.LastIndex).CompareTo((lastTerm, lastIndex)) > 0;

    /// <summary>
    /// Whether the node runs on the directory that the configuration records, and knows that the cluster has accepted it.
    /// </summary>
    private static bool IsAccepted(Node node, Voter voter) =>
        !node.IsStopped && node.Core.CanVote && (voter.Incarnation == 0 || node.Disk.Incarnation == voter.Incarnation);

    /// <summary>
    /// Returns the committed configuration, and those after it in the logs of the running nodes, which may yet be committed.
    /// </summary>
    private static IEnumerable<Membership> ListConfigurations(World world, NodeSet running)
    {
        var history = world.History;
        if (history.MembershipIndex > 0) yield return history.Membership;
        else yield return Membership.Unbound([.. Enumerable.Range(1, world.Shape.Voters).Select(Shape.ToId)]);
        foreach (var node in world.Nodes)
        {
            var core = node.Core;
            var isInForce = history.Committed is [.., var last]
                ? core.MembershipIndex > last.Index && core.Log.Matches(last.Index, last.Term)
                : core.CanVote;
            if (running.Contains(node.Number) && isInForce) yield return core.Membership;
        }
    }
}
