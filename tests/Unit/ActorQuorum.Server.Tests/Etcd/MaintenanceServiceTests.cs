using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Etcd;

public sealed class MaintenanceServiceTests
{
    private const string Service = "/etcdserverpb.Maintenance/";
    private static readonly PutRequest s_put = new() { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") };

    [Fact]
    public async Task A_NOSPACE_alarm_blocks_puts_until_it_is_deactivated()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var alarm = new AlarmMember { MemberID = 0xA1, Alarm = AlarmType.Nospace };
        (await AlarmAsync(fixture, AlarmRequest.Types.AlarmAction.Activate)).ShouldBe([alarm]);
        (await AlarmAsync(fixture, AlarmRequest.Types.AlarmAction.Get)).ShouldBe([alarm]);
        var put = await fixture.Client.CallAsync(ServerFixture.Put, s_put);
        (put.Code, put.Message).ShouldBe((8, "etcdserver: mvcc: database space exceeded"));
        var txn = new TxnRequest { Failure = { new RequestOp { RequestPut = s_put } } };
        (await fixture.Client.CallAsync(ServerFixture.Txn, txn)).Code.ShouldBe(8);
        (await fixture.Client.CallAsync(ServerFixture.Range, new RangeRequest { Key = s_put.Key })).Code.ShouldBe(0);
        (await fixture.Client.CallAsync(ServerFixture.DeleteRange, new DeleteRangeRequest { Key = s_put.Key })).Code.ShouldBe(0);
        (await fixture.Client.CallAsync(ServerFixture.Status, new StatusRequest())).Read(StatusResponse.Parser)
            .Errors.ShouldBe(["memberID:161 alarm:NOSPACE "]);

        (await AlarmAsync(fixture, AlarmRequest.Types.AlarmAction.Deactivate)).ShouldBe([alarm]);
        (await AlarmAsync(fixture, AlarmRequest.Types.AlarmAction.Deactivate)).ShouldBeEmpty();
        (await fixture.Client.CallAsync(ServerFixture.Put, s_put)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_CORRUPT_alarm_blocks_everything_except_deletes()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await AlarmAsync(fixture, AlarmRequest.Types.AlarmAction.Activate, AlarmType.Corrupt);
        (await fixture.Client.CallAsync(ServerFixture.DeleteRange, new DeleteRangeRequest { Key = s_put.Key })).Code.ShouldBe(0);
        foreach (var path in new[] { ServerFixture.Put, ServerFixture.Range })
        {
            var reply = await fixture.Client.CallAsync(path, s_put);
            (reply.Code, reply.Message).ShouldBe((15, "etcdserver: corrupt cluster"));
        }
    }

    [Fact]
    public async Task The_hash_at_a_revision_is_not_changed_by_later_writes()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Client.CallAsync(ServerFixture.Put, s_put);
        var first = await HashAsync(fixture, 0);
        await fixture.Client.CallAsync(ServerFixture.Put, s_put);
        await fixture.Client.CallAsync(ServerFixture.DeleteRange, new DeleteRangeRequest { Key = s_put.Key });
        (await HashAsync(fixture, 2)).Hash.ShouldBe(first.Hash);
        (await HashAsync(fixture, 3)).Hash.ShouldNotBe(first.Hash);
        (first.HashRevision, first.CompactRevision, first.Header.Revision).ShouldBe((2, -1, 2));
        (await fixture.Client.CallAsync(Service + "Hash", new HashRequest())).Read(HashResponse.Parser)
            .Hash.ShouldBe((await HashAsync(fixture, 4)).Hash);

        await fixture.Client.CallAsync(ServerFixture.Compact, new CompactionRequest { Revision = 3 });
        (await fixture.Client.CallAsync(Service + "HashKV", new HashKVRequest { Revision = 2 })).Code.ShouldBe(11);
        (await fixture.Client.CallAsync(Service + "HashKV", new HashKVRequest { Revision = 5 })).Code.ShouldBe(11);
    }

    [Fact]
    public async Task Only_the_leader_can_transfer_the_leadership_and_only_to_a_voter()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await MoveAsync(0xC3)).ShouldBe((9, "etcdserver: bad leader transferee"));
        (await MoveAsync(0xB2)).ShouldBe((0, null));
        fixture.Node.Leader.ShouldBe(new MemberId(0xB2));
        (await MoveAsync(0xA1)).ShouldBe((9, "etcdserver: not leader"));

        async Task<(int?, string?)> MoveAsync(ulong to)
        {
            var reply = await fixture.Client.CallAsync(Service + "MoveLeader", new MoveLeaderRequest { TargetID = to });
            return (reply.Code, reply.Message);
        }
    }

    [Fact]
    public async Task Defragment_does_nothing()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Client.CallAsync(Service + "Defragment", new DefragmentRequest())).Code.ShouldBe(0);
    }

    [Fact]
    public async Task The_status_reports_the_state_of_the_node()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var status = (await fixture.Client.CallAsync(ServerFixture.Status, new StatusRequest())).Read(StatusResponse.Parser);
        status.Header = null;
        status.ShouldBe(new StatusResponse
        {
            Version = "3.6.0",
            StorageVersion = "3.6.0",
            DbSizeQuota = 4242,
            DowngradeInfo = new(), DbSize = 12_345, DbSizeInUse = 12_345, Leader = 0xA1, RaftIndex = 1, RaftTerm = 7, RaftAppliedIndex = 0,
            ProductVersion = ProductVersion.Text, SupportedFeatureLevel = FeatureLevel.Current, MemorySize = 12_345,
        });
    }

    [Fact]
    public async Task The_status_lists_errors_if_the_node_has_no_leader_and_cannot_vote()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Leader = MemberId.None;
        fixture.Node.CanVote = false;
        var status = (await fixture.Client.CallAsync(ServerFixture.Status, new StatusRequest())).Read(StatusResponse.Parser);
        status.Leader.ShouldBe(0UL);
        status.Errors.Count.ShouldBe(2);
        status.Errors[0].ShouldBe("etcdserver: no leader");
    }

    private static async Task<HashKVResponse> HashAsync(ServerFixture fixture, long revision) =>
        (await fixture.Client.CallAsync(Service + "HashKV", new HashKVRequest { Revision = revision })).Read(HashKVResponse.Parser);

    private static async Task<IEnumerable<AlarmMember>> AlarmAsync(
        ServerFixture fixture, AlarmRequest.Types.AlarmAction action, AlarmType alarm = AlarmType.Nospace)
    {
        var request = new AlarmRequest { Action = action, MemberID = 0xA1, Alarm = alarm };
        return (await fixture.Client.CallAsync(Service + "Alarm", request)).Read(AlarmResponse.Parser).Alarms;
    }
}
