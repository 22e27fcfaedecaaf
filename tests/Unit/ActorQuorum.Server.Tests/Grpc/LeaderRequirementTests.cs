using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Grpc;

public sealed class LeaderRequirementTests
{
    private const string Snapshot = "/etcdserverpb.Maintenance/Snapshot";
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task A_call_that_requires_a_leader_fails_without_one()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var range = new RangeRequest { Key = ByteString.CopyFromUtf8("k") };
        (await fixture.Client.CallWithLeaderAsync(ServerFixture.Range, range)).Code.ShouldBe(0);
        fixture.Node.Leader = MemberId.None;
        var reply = await fixture.Client.CallWithLeaderAsync(ServerFixture.Range, range);
        (reply.Code, reply.Message).ShouldBe((14, "etcdserver: no leader"));
        (await fixture.Client.CallAsync(ServerFixture.Range, range)).Code.ShouldBe(0);
    }

    [Fact]
    public async Task A_follower_with_a_hung_disk_sends_its_clients_elsewhere()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        (fixture.Node.BlocksRequests, fixture.Node.Leader) = (true, new MemberId(0xB2));
        var stream = fixture.Client.CallWithLeaderAsync(Snapshot, new SnapshotRequest());
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 1, "the stream waits");

        fixture.Node.Trouble = MemberHealthIssue.DiskHung;
        for (var i = 0; i < 3; i++) time.Advance(s_second);

        (await stream.InTime()).Message.ShouldBe("etcdserver: no leader");
        (await fixture.Client.CallWithLeaderAsync(Snapshot, new SnapshotRequest()).InTime()).Message.ShouldBe("etcdserver: no leader");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_stream_that_requires_a_leader_survives_a_short_election_and_ends_after_a_long_one()
    {
        var time = new ManualTime();
        await using var fixture = await ServerFixture.OpenAsync(time: time);
        fixture.Node.BlocksRequests = true;
        var stream = fixture.Client.CallWithLeaderAsync(Snapshot, new SnapshotRequest());
        await Eventually.ShouldBeAsync(() => fixture.Node.Waiting == 1, "the stream waits");

        fixture.Node.Leader = MemberId.None;
        time.Advance(s_second);
        time.Advance(s_second);
        fixture.Node.Leader = new MemberId(0xA1);
        time.Advance(s_second);
        fixture.Node.Leader = MemberId.None;
        time.Advance(s_second);
        time.Advance(s_second);
        stream.IsCompleted.ShouldBeFalse();

        time.Advance(s_second);
        var reply = await stream.InTime();
        (reply.Code, reply.Message).ShouldBe((14, "etcdserver: no leader"));
    }
}
