using ActorQuorum;
using ActorQuorum.Configuration;
using ActorQuorum.Server;
using ActorQuorum.StateMachines.Processors;
using ActorQuorum.Storage;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace OldPrograms;

public sealed class NodeTests
{
    [Fact]
    public async Task A_handler_with_the_former_types_changes_the_store_and_refuses_commands()
    {
        await using var node = await QuorumNode.StartAsync(
            OldOptions.InMemory(OldOptions.Members(1)),
            quorum => quorum.AddProcessor("method", Count).AddProcessor("lambda", (store, payload) => Count(store, payload)));

        (await node.EnqueueAsync("method", "a")).ToString().ShouldBe("1");
        (await node.EnqueueAsync("lambda", "b")).ToString().ShouldBe("2");
        (await Should.ThrowAsync<QuorumException>(() => node.EnqueueAsync("method"))).Message.ShouldContain("the key is empty");
    }

    [Fact]
    public async Task A_node_has_its_former_members()
    {
        var members = OldOptions.Members(1);
        var options = OldOptions.InMemory(members) with { Runtime = NodeRuntime.Akka };
        await using var node = await QuorumNode.StartAsync(options, NullLoggerFactory.Instance);
        await node.Store.PutAsync("key", "value");
        var learner = new NewMember("n2", Loopback.FreeAddress());

        var added = await node.AttachLearnersAsync([learner]);
        MemberId id = added.Single(member => member.IsLearner).Id;
        var remaining = await node.DetachAsync([id]);

        added[1].PeerAddress.ShouldBe(learner.PeerAddress);
        (remaining.Single().Id != id).ShouldBeTrue();
        options.Members[0].Peer.ShouldBe(remaining[0].PeerAddress);
        node.Role.ShouldBe(Role.Leader);
        node.Status.IsProven.ShouldBeTrue();
        node.ShouldBeAssignableTo<ISoloNode>();
        (await node.HandOverAsync(patience: TimeSpan.FromMilliseconds(1))).ShouldBeFalse();
        await Should.ThrowAsync<ArgumentOutOfRangeException>(() => node.AttachAsync([learner], patience: TimeSpan.Zero));
    }

    [Fact]
    public async Task A_server_starts_with_metrics_options()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await EtcdServer.StartAsync(
            node, "127.0.0.1:0", new LimitOptions(), new MetricsOptions(), NullLoggerFactory.Instance, CancellationToken.None);
        using var http = new HttpClient();

        (await http.GetStringAsync(new Uri($"http://{server.Address}/health"))).ShouldContain("true");
    }

    [Fact]
    public async Task A_locked_data_directory_throws_the_former_exception()
    {
        using var folder = ScratchFolder.InTemp();
        await using var node = await QuorumNode.StartLocalAsync(dataDirectory: folder.Path);

        await Should.ThrowAsync<DataDirectoryException>(() => QuorumNode.StartLocalAsync(dataDirectory: folder.Path));
    }

    [Fact]
    public void Former_names_have_the_current_values_and_are_not_printed()
    {
        QuorumError.DiskNearlyFull.ToString().ShouldBe("NoSpace");
        NodeRuntime.Akka.ToString().ShouldBe("Loop");
        new DiscoveryOptions { LongestPause = TimeSpan.FromHours(1) }.MaxPause.ShouldBe(TimeSpan.FromHours(1));
        new MemberContact("n1", "a:1", "a:2").ToString().ShouldBe("MemberContact { Name = n1, PeerAddress = a:1, ClientAddress = a:2 }");
    }

    [Fact]
    public async Task A_null_argument_is_not_ambiguous()
    {
        await using var node = await QuorumNode.StartAsync(NodeOptions.Local(), null);

        (await node.Store.GetAsync("key")).ShouldBeNull();
    }

    private static Bytes Count(ProcessorTransaction store, Bytes key)
    {
        if (key.IsEmpty) throw new ProcessorException("the key is empty");
        store.Put(key, "");
        return $"{store.Count(StoreRange.All)}";
    }
}
