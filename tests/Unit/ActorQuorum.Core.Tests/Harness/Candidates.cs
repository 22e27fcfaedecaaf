using ActorQuorum.Core.Raft;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>
/// Turns a core into a candidate or a leader by feeding it fake replies. The messages that the core sends meanwhile are discarded.
/// </summary>
internal static class Candidates
{
    public static void MakePreCandidate(CoreNode node)
    {
        node.Cluster.AdvanceToDeadline(node);
        if (node.Cluster.Members.Length > 1) node.Role.ShouldBe(Role.PreCandidate);
    }

    /// <summary>Makes the node a candidate. Its term and its vote for itself are not durable yet.</summary>
    public static void MakeCandidate(CoreNode node)
    {
        MakePreCandidate(node);
        foreach (var id in node.Cluster.Members)
            if (node.Role == Role.PreCandidate && id != node.Id)
                node.Receive(node.Peer((int)id.Value).Votes(node.Term, isPreVote: true));
        node.Role.ShouldBe(Role.Candidate);
        node.Cluster.Drop(m => m.From == node.Id);
    }

    /// <summary>Makes the node the leader. Its first entry is durable but not replicated yet.</summary>
    public static void MakeLeader(CoreNode node)
    {
        MakeCandidate(node);
        node.Sync();
        foreach (var id in node.Cluster.Members)
            if (node.Role == Role.Candidate && id != node.Id)
                node.Receive(node.Peer((int)id.Value).Votes(node.Term));
        node.Role.ShouldBe(Role.Leader);
        node.Sync();
        node.Cluster.Drop(m => m.From == node.Id);
    }

    /// <summary>Creates a cluster, and returns its first member as a settled leader.</summary>
    public static CoreNode SettledLeader(int members, Func<RaftOptions, RaftOptions>? configure = null)
    {
        var node = CoreCluster.Of(members, configure)[1];
        MakeSettledLeader(node);
        return node;
    }

    /// <summary>Makes the node the leader, and has all followers acknowledge its first entry.</summary>
    public static void MakeSettledLeader(CoreNode node)
    {
        MakeLeader(node);
        foreach (var id in node.Cluster.Members)
            if (id != node.Id)
                node.Receive(node.Peer((int)id.Value).Acknowledges(node.Term, node.Core.Log.LastIndex));
        node.CommitIndex.ShouldBe(node.Core.Log.LastIndex);
        node.Cluster.Drop(m => m.From == node.Id);
    }
}
