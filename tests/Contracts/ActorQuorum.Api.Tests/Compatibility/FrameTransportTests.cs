using ActorQuorum;
using ActorQuorum.Configuration;

namespace OldPrograms;

public sealed class FrameTransportTests : IAsyncLifetime
{
    private readonly List<QuorumNode> _nodes = [];
    private readonly MemberOptions[] _members = OldOptions.Members(3);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(node => node.StopAsync()));

    [Fact]
    public async Task A_write_is_applied_once_although_its_frames_are_repeated_and_replayed()
    {
        var network = new UnreliableNetwork();
        await StartClusterAsync(network);
        var follower = _nodes.First(node => !node.IsLeader);
        await follower.Store.PutAsync("first", "");
        var revision = await follower.Store.PutAsync("key", "value");

        foreach (var (to, frame) in network.Sent.ToArray()) await network.Receivers[to].ReceiveAsync(frame);
        await follower.Store.PutAsync("last", "");

        var entry = (await follower.Store.GetAsync("key")).ShouldNotBeNull();
        (entry.Version, entry.ModRevision).ShouldBe((1, revision));
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task A_cluster_survives_lost_frames_and_the_loss_of_its_leader()
    {
        var network = new UnreliableNetwork(lostPerHundred: 5);
        var leader = await StartClusterAsync(network);
        await leader.Store.PutAsync("before", "");

        await leader.StopAsync();
        _nodes.Remove(leader);

        // Write on the leader, because a follower's request fails with OutcomeUnknown if its frame is lost.
        var successor = await WaitForLeaderAsync();
        await successor.Store.PutAsync("after", "");
        var follower = _nodes.Single(node => node != successor);

        network.Running.ShouldBe(2);
        await Eventually.ShouldBeAsync(
            async () => await follower.Store.GetAsync("after", Consistency.Serializable) is not null, "the write is replicated");
        (await follower.Store.GetAsync("before", Consistency.Serializable)).ShouldNotBeNull();
    }

    [Fact]
    public async Task The_transport_is_told_about_members_that_join_and_leave()
    {
        var network = new UnreliableNetwork();
        var first = await StartAsync(network, OldOptions.InMemory(_members[..1]));
        await first.Store.PutAsync("key", "");
        var members = await first.AttachLearnersAsync([new NewMember("n2", _members[1].Peer)]);
        var options = OldOptions.InMemory(_members[..2], "n2");

        var second = await StartAsync(network, options with { Join = ClusterJoin.Find(options, first.Status.ClusterId, members) });
        await Eventually.ShouldBeAsync(
            async () => await second.Store.GetAsync("key", Consistency.Serializable) is not null, "the learner catches up");
        await first.DetachAsync([second.Status.Self.Id]);

        await Eventually.ShouldBeAsync(() => network.Disconnected.Contains(second.Status.Self.Id), "the learner is disconnected");
    }

    [Fact]
    public async Task The_feature_level_rises()
    {
        var leader = await StartClusterAsync(new UnreliableNetwork());

        await Eventually.ShouldBeAsync(() => leader.Status.FeatureLevel > 1, "the leader knows the level of each member");
    }

    [Fact]
    public async Task Truncated_and_misdirected_frames_are_dropped()
    {
        var network = new UnreliableNetwork();
        var leader = await StartClusterAsync(network);
        var (_, frame) = network.Sent.First();

        foreach (var receiver in network.Receivers.Values)
            for (var length = 0; length <= frame.Length; length++) await receiver.ReceiveAsync(frame[..length]);

        await leader.Store.PutAsync("key", "");
        _nodes.ShouldAllBe(node => !node.Completion.IsCompleted);
    }

    private async Task<QuorumNode> StartClusterAsync(UnreliableNetwork network)
    {
        foreach (var member in _members) await StartAsync(network, OldOptions.InMemory(_members, member.Name));
        return await WaitForLeaderAsync();
    }

    private async Task<QuorumNode> WaitForLeaderAsync()
    {
        QuorumNode? leader = null;
        await Eventually.ShouldBeAsync(
            () => (leader = _nodes.Find(node => node.IsLeader)) is not null && _nodes.All(node => node.Status.CanVote), "a node leads");
        return leader!;
    }

    private async Task<QuorumNode> StartAsync(UnreliableNetwork network, NodeOptions options)
    {
        var steady = options with
        {
            Election = new() { Timeout = TimeSpan.FromSeconds(3) }, Limits = new() { RequestTimeout = Eventually.Deadline },
        };
        _nodes.Add(await QuorumNode.StartAsync(steady, quorum => quorum.UseTransport(network.Join)));
        return _nodes[^1];
    }
}
