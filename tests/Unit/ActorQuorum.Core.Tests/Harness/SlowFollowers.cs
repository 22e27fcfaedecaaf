using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>A leader and a follower that is far behind.</summary>
internal static class SlowFollowers
{
    /// <summary>
    /// Creates a leader that has compacted its log up to entry 6 and must send a snapshot to member 3. The test plays the role of
    /// member 3.
    /// </summary>
    public static CoreNode LeaderOfSlowFollower(Func<RaftOptions, RaftOptions>? configure = null)
    {
        var node = CoreCluster.Of(3, o => (configure?.Invoke(o) ?? o) with { TrailingEntries = 0 })[1];
        Candidates.MakeSettledLeader(node);
        node.Propose(1, 2, 3, 4, 5);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, 6));
        node.TakeSnapshot();
        node.Sync();
        node.Core.Log.BaseIndex.ShouldBe(6);
        node.Receive(node.Peer(3).Confirms(1, 0));
        node.Receive(node.Peer(3).Refuses(1, 6, 1, 1));
        node.Cluster.Drop();
        node.Cluster.Transfers.ShouldHaveSingleItem().To.ShouldBe(CoreCluster.Id(3));
        node.Cluster.Transfers.Clear();
        return node;
    }

    /// <summary>Advances the time. Both followers answer each heartbeat.</summary>
    public static void Beat(CoreNode node, TimeSpan time)
    {
        for (var end = node.Cluster.Now + time; node.Cluster.Now < end;)
        {
            node.Cluster.Advance(CoreCluster.Heartbeat, node);
            node.Receive(node.Peer(2).Confirms(1, 0), node.Peer(3).Confirms(1, 0));
        }
    }

    /// <summary>Commits and applies more entries, acknowledged only by the healthy follower, member 2.</summary>
    public static void Write(CoreNode node, params long[] requestIds)
    {
        node.Propose(requestIds);
        node.Sync();
        node.Receive(node.Peer(2).Acknowledges(1, node.Core.Log.LastIndex));
    }

    public static void Install(CoreNode node, long index)
    {
        node.Turn(new SnapshotSent(CoreCluster.Id(3), new(index, 1, Membership.Empty, [])));
        node.Receive(node.Peer(3).Acknowledges(1, index));
    }
}
