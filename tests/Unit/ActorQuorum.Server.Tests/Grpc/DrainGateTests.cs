using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.StateMachine;
using ActorQuorum.Stores;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class DrainGateTests
{
    private const string Campaign = "/v3electionpb.Election/Campaign";

    [Theory]
    [InlineData("grpc-go/1.59.0", "there is no connection available", 14)]
    [InlineData("grpc-dotnet/2.0", "etcdserver: no leader", 0)]
    public async Task A_put_gets_the_error_that_its_client_retries_until_the_member_returns(string agent, string error, int listCode)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new WireClient(fixture.Server.Address) { UserAgent = agent };
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("key") };
        var replica = Withdraw(fixture);

        var refusal = await client.CallAsync(ServerFixture.Put, put);

        (refusal.Code, refusal.Message).ShouldBe((14, error));
        (await new QuorumStore(fixture.Node).GetAsync("key")).ShouldBeNull();
        (await client.CallAsync(ServerFixture.Status, new StatusRequest())).Code.ShouldBe(0);
        (await client.CallAsync("/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest())).Message!.ShouldContain("may be stale");
        (await client.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Code.ShouldBe(0);
        replica.Problems.Set(new(ProblemKind.DiskHung, "Hung.", "Wait."));
        (await client.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Code.ShouldBe(listCode);
        replica.ServiceStatus.DrainNotice = null;
        (await client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_stream_and_a_wait_end_and_the_candidate_keeps_its_place()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        var store = new QuorumStore(fixture.Node);
        var name = ByteString.CopyFromUtf8("orders");
        await fixture.Client.CallAsync(Campaign, await CreateRequestAsync(1));
        await using var stream = await fixture.Client.OpenAsync("/v3electionpb.Election/Observe", new LeaderRequest { Name = name })
            .InTime();
        var second = await CreateRequestAsync(2);
        var joinedAt = fixture.Node.Status.Revision + 1;
        var waiting = fixture.Client.CallAsync(Campaign, second);
        await Eventually.ShouldBeAsync(() => fixture.Node.Status.Revision == joinedAt, "the second candidate waits");

        Withdraw(fixture);
        time.Advance(TimeSpan.FromSeconds(1));

        (await waiting.InTime()).Message.ShouldBe("etcdserver: server stopped");
        await stream.CopyToAsync(Stream.Null).InTime();
        fixture.Node.Status.Revision.ShouldBe(joinedAt);

        async Task<CampaignRequest> CreateRequestAsync(long lease) =>
            new() { Name = name, Lease = await store.Leases.GrantAsync(TimeSpan.FromMinutes(10), id: lease) };
    }

    [Fact]
    public async Task An_operator_logs_in_without_a_read_and_a_wrong_password_is_no_final_answer()
    {
        const string Auth = "/etcdserverpb.Auth/";
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync();
        Withdraw(fixture);
        fixture.Node.BlocksRequests = true;

        (await LogInAsync(TestUsers.Root.Password)).Code.ShouldBe(0);
        (await LogInAsync("newer")).Code.ShouldBe(14);

        Task<WireReply> LogInAsync(string password) =>
            fixture.Client.CallAsync(Auth + "Authenticate", new AuthenticateRequest { Name = "root", Password = password }).InTime();
    }

    internal static Replica Withdraw(ServerFixture fixture)
    {
        var status = fixture.Node.Status;
        var identity = new ClusterIdentity(status.ClusterId, status.Self, status.Members);
        NodeOptions options = new() { Name = "n1", ClusterName = "test", DataDirectory = "", Members = [], Storage = StorageKind.Memory };
        var store = new KeyValueStore();
        var storage = LiveStorage.Open(new MemoryFiles(), options, identity, () => 1, store);
        var replica = new Replica(options, identity, storage, store, peers: null!, _ => NullLogger.Instance);
        replica.ServiceStatus.DrainNotice = new(ProblemKind.Withdrawn, "Withdrawn.", "Wait.");
        fixture.Node.View = replica.View;
        return replica;
    }
}
