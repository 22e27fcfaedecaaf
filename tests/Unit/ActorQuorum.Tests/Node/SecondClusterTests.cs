using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Tests.Node;

/// <summary>Another cluster counts a node as its member. The node may stop only if it bootstrapped its own cluster by accident.</summary>
[Trait("Length", "medium")]
public sealed class SecondClusterTests : IAsyncLifetime
{
    private DiskCluster Cluster { get; } = new(2);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Theory]
    [InlineData("n1")]
    [InlineData("n2")]
    public async Task A_member_that_starts_alone_on_an_empty_disk_stops_and_stays_stopped(string name)
    {
        var founder = await StartAloneAsync("n1");
        await founder.Store.PutAsync("key", "real").InTime();
        var members = await founder.AttachAsync([Contact("n2")]).InTime();
        await Cluster.StartAsync("n2", change: n2 => n2 with { Join = ClusterJoin.Find(n2, founder.Status.ClusterId, members) });
        await Eventually.ShouldBeAsync(
            () => Cluster.Nodes.All(node => node.Status.CanVote && node.Members.All(member => !member.IsLearner)), "both vote");
        await Cluster.StopAsync(name);
        Directory.Delete(Cluster.Options(name).DataDirectory, recursive: true);

        await ShouldStopAsync(await StartAloneAsync(name));

        await Cluster.StopAsync("n1");
        await Cluster.StopAsync("n2");
        (await Should.ThrowAsync<IOException>(() => StartAloneAsync(name))).Message.ShouldContain("counts it as a member");
        using (var store = OfflineNodeStore.Open(new LocalFileSystem(), Alone(Cluster.Options(name)))) store.Reset(() => 7);
        await StartAloneAsync(name);
    }

    [Theory]
    [InlineData("n2", StorageKind.Disk)]
    [InlineData("", StorageKind.Memory)]
    public async Task A_new_member_stops_although_it_has_accepted_writes(string addedAs, StorageKind storage)
    {
        var founder = await StartAloneAsync("n1");
        var newcomer = await Cluster.StartAsync("n2", change: options => Alone(options) with { Storage = storage });
        await newcomer.Store.PutAsync("key", "stray").InTime();

        await founder.AttachLearnersAsync([Contact("n2") with { Name = addedAs }]).InTime();

        await ShouldStopAsync(newcomer);
    }

    [Fact]
    public async Task A_node_that_waits_for_founders_of_a_running_cluster_stops()
    {
        var founder = await StartAloneAsync("n1");
        await founder.AttachLearnersAsync([Contact("n2")]).InTime();

        await ShouldStopAsync(await Cluster.StartAsync("n2"));
    }

    [Fact]
    public async Task A_wrong_address_in_a_newer_cluster_stops_nothing()
    {
        var real = await StartAloneAsync("n1");
        await real.Store.PutAsync("key", "real").InTime();
        var other = await StartAloneAsync("n2");

        await other.AttachLearnersAsync([Contact("n1")]).InTime();

        await ShouldOnlyReportAsync(real);
    }

    [Fact]
    public async Task The_old_cluster_does_not_stop_a_solo_node()
    {
        var node = await Cluster.StartAsync("n1");
        await Cluster.StartAsync("n2");
        await node.Store.PutAsync("key", "real").InTime();

        await node.SoloAsync().InTime();

        await ShouldOnlyReportAsync(node);
    }

    [Fact]
    public async Task An_established_node_is_stopped_by_a_leader_but_not_by_a_stale_member()
    {
        var options = Alone(Cluster.Options("n1"));
        var identity = ClusterIdentity.Create(options);
        var self = identity.Self.Id;
        DataDirectory.Open(new LocalFileSystem(), options.DataDirectory, identity.ClusterId, self, "n1", () => 1000).Dispose();
        var node = await StartAloneAsync("n1");
        await node.Store.PutAsync("key", "real").InTime();
        var header = new MessageHeader(ClusterId: 5, new(9), self, Incarnation: 1, Process: 1);
        var election = node.Actors.Host.Election;

        election.Tell(new FromForeignNode(header, new RequestVote(0, header.From, self, 9, 1, 99, 9, true, false)));
        await ShouldOnlyReportAsync(node);

        election.Tell(new FromForeignNode(header, new Heartbeat(0, header.From, self, 9, 1, 0, 1)));
        await ShouldStopAsync(node);
    }

    [Fact]
    public async Task A_leftover_member_does_not_stop_a_new_cluster_of_several()
    {
        var node = await Cluster.StartAsync("n1");
        await Cluster.StartAsync("n2");
        await node.Store.PutAsync("key", "real").InTime();
        var header = new MessageHeader(ClusterId: 5, new(9), node.Status.Self.Id, Incarnation: 1, Process: 1);

        node.Actors.Host.Election.Tell(
            new FromForeignNode(header, new RequestVote(0, header.From, header.To, 9, 1, 99, 9, true, false)));

        await ShouldOnlyReportAsync(node);
    }

    private static NodeOptions Alone(NodeOptions options) =>
        options with { Members = [options.Members.Single(member => member.Name == options.Name)] };

    private static async Task ShouldStopAsync(QuorumNode node) =>
        (await Should.ThrowAsync<IOException>(() => node.Completion.InTime())).Message.ShouldContain("cluster.join");

    private static async Task ShouldOnlyReportAsync(QuorumNode node)
    {
        await Eventually.ShouldBeAsync(
            () => node.Completion.IsCompleted || node.Status.Problems.Any(problem => problem.Kind == "other-cluster"), "it notices");
        await node.Store.PutAsync("key", "later").InTime();
    }

    private MemberContact Contact(string name) => Alone(Cluster.Options(name)).Members[0];

    private Task<QuorumNode> StartAloneAsync(string name) => Cluster.StartAsync(name, change: Alone);
}
