using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>Creates membership changes from member numbers.</summary>
internal static class Changes
{
    public static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(20);

    public static AttachMembers Attach(params int[] numbers) => new([.. numbers.Select(CoreCluster.CreateNewcomer)], AttachTimeout);

    public static AddLearners Learn(params int[] numbers) => new([.. numbers.Select(CoreCluster.CreateNewcomer)]);

    public static DetachMembers Detach(params int[] numbers) => new([.. numbers.Select(CoreCluster.Id)]);

    public static PromoteMembers Promote(params int[] numbers) => new([.. numbers.Select(CoreCluster.Id)]);

    public static int[] GetVoters(CoreNode node) => [.. node.Core.Membership.Voters.Select(v => (int)v.Id.Value)];

    public static int[] GetOutgoing(CoreNode node) => [.. node.Core.Membership.Outgoing.Select(v => (int)v.Id.Value)];

    public static int[] GetLearners(CoreNode node) => [.. node.Core.Membership.Learners.Select(m => (int)m.Id.Value)];

    /// <summary>Adds nodes and waits until they can vote.</summary>
    public static void Grow(CoreCluster cluster, CoreNode leader, int count)
    {
        var first = cluster.Nodes.Count + 1;
        for (var i = 0; i < count; i++) cluster.Join();
        leader.Change(900, Attach([.. Enumerable.Range(first, count)]));
        cluster.RunUntil(() =>
            GetVoters(leader).Contains(first + count - 1) && leader.Configurations[^1].IsCommitted && !leader.Core.Membership.IsJoint);
    }

    public static Entry CreateConfigEntry(long index, long term, Membership membership) =>
        new(index, term, EntryKind.Configuration, membership.Encode());

    public static Membership Joint(int[] outgoing, int[] incoming) => new(
    [
        .. outgoing.Union(incoming).Order().Select(n => new ClusterMember(CoreCluster.Id(n), CoreCluster.GetIncarnation(n))
        {
            IsOutgoing = outgoing.Contains(n), IsVoter = incoming.Contains(n),
        }),
    ]);
}
