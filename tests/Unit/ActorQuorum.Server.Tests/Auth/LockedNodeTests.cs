using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>After a restart, a node may not yet have reapplied the command that enabled authentication.</summary>
public sealed class LockedNodeTests
{
    private const string Alarm = "/etcdserverpb.Maintenance/Alarm";

    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");
    private static readonly RangeRequest s_range = new() { Key = s_key, Serializable = true };

    public static TheoryData<string, IMessage> Calls => new()
    {
        { ServerFixture.Range, s_range },
        { ServerFixture.Txn, new TxnRequest { Success = { new RequestOp { RequestRange = s_range } } } },
        { "/etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 7 } },
        { "/etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 7 } },
    };

    public static TheoryData<string, IMessage> WaitingCalls => new()
    {
        { ServerFixture.Put, new PutRequest { Key = s_key } },
        { ServerFixture.Range, new RangeRequest { Key = s_key } },
        { ServerFixture.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = 7 } },
        { "/etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 7 } },
        { "/etcdserverpb.Cluster/MemberRemove", new MemberRemoveRequest { ID = 0xB2 } },
        { "/etcdserverpb.Auth/UserList", new AuthUserListRequest() },
        { "/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest() },
        { Alarm, new AlarmRequest() },
        { Alarm, new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 0xA1 } },
    };

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task An_anonymous_client_cannot_read_while_the_node_replays_its_log(string path, IMessage request)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.IsLocked = true;
        fixture.Node.BlocksLinearizableQueries = true;
        var call = fixture.Client.CallAsync(path, request);
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting > 0, "the call waits until the node has caught up");
        fixture.Node.Requests.ShouldBe(0);

        await fixture.Node.EnableAuthAsync();
        fixture.Node.IsLocked = false;
        fixture.Node.Release();

        (await call.InTime()).Code.ShouldBe(14);
    }

    [Theory]
    [MemberData(nameof(WaitingCalls))]
    public async Task A_call_that_waits_for_the_first_leader_is_checked_against_its_users(string path, IMessage request)
    {
        var node = new FakeNode { Leader = default };
        await node.EnableAuthAsync();
        await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
        using var client = new WireClient(server.Address);
        node.HasMissedUsers = true;
        node.BlocksRequests = true;
        node.MissesLeases = path.Contains("Lease", StringComparison.Ordinal);
        var call = client.CallAsync(path, request);
        await Eventually.ShouldBeAsync(() => node.Waiting > 0, "the call waits");

        node.HasMissedUsers = false;
        node.Release();

        (await call.InTime()).Code.ShouldBe(14);
        node.MissesLeases = false;
        (await node.ReadAlarmsAsync(default)).ShouldBeEmpty();
        node.Snapshots.OpenExports.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_login_during_log_replay_reports_no_leader_instead_of_a_wrong_password()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.IsLocked = true;
        fixture.Node.Leader = default;
        fixture.Node.Failure = new QuorumException(QuorumError.NoLeader, "no leader");
        var reply = await fixture.Client.CallAsync(
            "/etcdserverpb.Auth/Authenticate", new AuthenticateRequest { Name = "alice", Password = "apple" });
        (reply.Code, reply.Message).ShouldBe((14, "actorquorum: try again: no leader"));
    }
}
