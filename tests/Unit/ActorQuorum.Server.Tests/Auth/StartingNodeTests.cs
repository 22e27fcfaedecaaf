using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Listening;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>A node that has not caught up after a restart must not give final errors.</summary>
public sealed class StartingNodeTests
{
    private const string Starting = "actorquorum: try again: this node is starting, and has not caught up with a leader yet";

    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(2);
    private static readonly RangeRequest s_range = new() { Key = ByteString.CopyFromUtf8("k"), Serializable = true };
    private static readonly WatchRequest s_watch = new() { CreateRequest = new() { Key = s_range.Key } };

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_user_that_the_node_does_not_know_yet_is_not_denied(bool isLocked)
    {
        await using var fixture = await TlsServerFixture.OpenAsync(ClientCertificates.Required);
        using var certificate = fixture.Authority.IssueForUser("alice", TlsServerFixture.Start, TlsServerFixture.End);
        using var alice = fixture.Grpc(certificate);
        await fixture.Node.EnableAuthAsync();
        (fixture.Node.IsLocked, fixture.Node.HasOutdatedUsers) = (isLocked, true);

        await ShouldFailAsync(alice.CallAsync(ServerFixture.Range, s_range), 14, "etcdserver: no leader");
        await ShouldFailAsync(alice.CallAsync(ServerFixture.Status, new StatusRequest()), 14, "etcdserver: no leader");
        await ShouldFailAsync(alice.CallAsync(ServerFixture.Watch, s_watch), 14, Starting);
        await ShouldFailAsync(alice.CallAsync(ServerFixture.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = 7 }), 14, Starting);
        await ShouldFailAsync(alice.CallAsync(TestUsers.Authenticate, new AuthenticateRequest { Name = "alice" }), 14, Starting);

        (fixture.Node.IsLocked, fixture.Node.HasOutdatedUsers) = (false, false);
        await ShouldFailAsync(alice.CallAsync(ServerFixture.Range, s_range), 7, "etcdserver: permission denied");
    }

    [Fact]
    public async Task Only_a_known_user_gets_a_final_result_before_the_first_leader()
    {
        var node = new FakeNode { Leader = default };
        await node.EnableAuthAsync();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);

        await ShouldFailAsync(client.CallAsync(TestUsers.Authenticate, new AuthenticateRequest { Name = "alice" }), 14, Starting);
        await ShouldFailAsync(client.CallAsync(ServerFixture.Status, new StatusRequest()), 3, "etcdserver: user name is empty");
        (await client.CallAsync(TestUsers.Authenticate, TestUsers.Root)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_call_that_requires_a_leader_waits_for_the_first_one()
    {
        var (node, time) = (new FakeNode { Leader = default }, new ManualTime());
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0", time: time);
        using var client = new WireClient(server.Address);

        var watch = client.CallWithLeaderAsync(ServerFixture.Watch, s_watch);
        await Eventually.ShouldBeAsync(() => watch.IsCompleted || time.Waiting.Contains(s_maxWait), "the watch waits");
        time.Advance(s_maxWait);
        await ShouldFailAsync(watch, 14, Starting);

        var range = client.CallWithLeaderAsync(ServerFixture.Range, s_range);
        await Eventually.ShouldBeAsync(() => time.Waiting.Contains(s_maxWait), "the read waits");
        node.Leader = new(0xA1);
        time.Advance(s_maxWait / 2);
        (await range.InTime()).Code.ShouldBe(0);

        node.Leader = default;
        await ShouldFailAsync(client.CallWithLeaderAsync(ServerFixture.Watch, s_watch), 14, "etcdserver: no leader");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_restarted_member_is_unavailable_until_it_has_a_quorum()
    {
        using var directory = ScratchFolder.InTemp();
        NodeOptions OnDisk(NodeOptions options) => options with
        {
            Storage = StorageKind.Disk, DataDirectory = directory.GetPath(options.Name),
            Snapshot = new() { IgnoresUsers = true },
        };
        await using (var before = new InMemoryCluster(2) { ElectionTimeout = TimeSpan.FromSeconds(1) })
        {
            await before.StartAsync("n1", change: OnDisk);
            await before.StartAsync("n2", change: OnDisk);
            await (await before.LeaderAsync()).EnableAuthAsync();
        }

        await using var cluster = new InMemoryCluster(2);
        await using var server = await ServerFixture.StartAsync(await cluster.StartAsync("n1", change: OnDisk), "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        await ShouldFailAsync(client.CallAsync(ServerFixture.Status, new StatusRequest()), 14, "etcdserver: no leader");

        await cluster.StartAsync("n2", change: OnDisk);
        await Eventually.ShouldBeAsync(
            async () => (await client.CallAsync(ServerFixture.Range, s_range)).Message == "etcdserver: user name is empty",
            "the node asks for a login");
    }

    private static async Task ShouldFailAsync(Task<WireReply> call, int code, string message)
    {
        var reply = await call.InTime();
        (reply.Code, reply.Message).ShouldBe((code, message));
    }
}
