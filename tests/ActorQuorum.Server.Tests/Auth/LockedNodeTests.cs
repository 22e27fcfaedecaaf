using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>After a restart, a node may not yet have reapplied the command that enabled authentication.</summary>
public sealed class LockedNodeTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");
    private static readonly RangeRequest s_range = new() { Key = s_key, Serializable = true };

    public static TheoryData<string, IMessage> Calls => new()
    {
        { ServerRig.Range, s_range },
        { ServerRig.Txn, new TxnRequest { Success = { new RequestOp { RequestRange = s_range } } } },
        { "/etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 7 } },
        { "/etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 7 } },
    };

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task An_anonymous_client_cannot_read_while_the_node_replays_its_log(string path, IMessage request)
    {
        await using var rig = await ServerRig.OpenAsync();
        rig.Node.IsLocked = true;
        var reply = await rig.Client.CallAsync(path, request);
        (reply.Code, rig.Node.Requests).ShouldBe((14, 0));
    }

    [Fact]
    public async Task A_login_during_log_replay_reports_no_leader_instead_of_a_wrong_password()
    {
        await using var rig = await ServerRig.OpenAsync();
        rig.Node.IsLocked = true;
        rig.Node.Leader = default;
        rig.Node.Failure = new QuorumException(QuorumError.NoLeader, "no leader");
        var reply = await rig.Client.CallAsync(
            "/etcdserverpb.Auth/Authenticate", new AuthenticateRequest { Name = "alice", Password = "apple" });
        (reply.Code, reply.Message).ShouldBe((14, "actorquorum: try again: no leader"));
    }
}
