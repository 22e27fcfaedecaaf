using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Identity;

[Trait("Kind", "gate")]
public sealed class TroubleTests
{
    private readonly CoreNode _node = CoreCluster.From(3, _ => new(
        new(1, MemberId.None, true, CoreCluster.View(3)), [Logs.CreateEntry(1, 1), Logs.CreateEntry(2, 1)]))[2];

    private Peer Leader => _node.Peer(1);

    [Theory]
    [InlineData(2, 1, false)]
    [InlineData(2, 0, false)]
    [InlineData(3, 0, true)]
    [InlineData(2, 2, true)]
    public void A_member_without_an_entry_that_it_acknowledged_stops_counting(long index, long term, bool isLost)
    {
        var reply = Beat(Leader.Beats(2, commit: index) with { CommitTerm = term });
        (reply.HealthIssue, reply.CanVote).ShouldBe((isLost ? MemberHealthIssue.LostEntries : MemberHealthIssue.None, !isLost));
    }

    [Fact]
    public void A_member_that_lost_entries_neither_votes_nor_campaigns()
    {
        Beat(Leader.Beats(2, commit: 3));
        for (var tick = 0; tick < 20; tick++) Pass(timeouts: 0.25);
        _node.Receive(_node.Peer(3).AsksVote(3, 2, 1));
        _node.Sync();
        _node.Peer(3).Take().ShouldBeEmpty();
    }

    [Fact]
    public void A_member_keeps_its_directory_until_a_leader_has_lasted_without_it()
    {
        Beat(Leader.Beats(2, commit: 3));
        Pass(timeouts: 10);
        _node.Core.NeedsNewDirectory.ShouldBeFalse("there is no leader");

        for (var beat = 0; beat < 8; beat++)
        {
            Beat(Leader.Beats(3));
            _node.Core.NeedsNewDirectory.ShouldBeFalse("the leader is new");
            Pass(timeouts: 0.5);
        }

        Beat(Leader.Beats(3));
        _node.Core.NeedsNewDirectory.ShouldBeTrue();
    }

    [Fact]
    public void A_directory_is_superseded_only_while_a_leader_says_so()
    {
        Beat(Leader.Beats(2, commit: 3) with { KnownIncarnation = _node.Options.Incarnation + 1 }).HealthIssue
            .ShouldBe(MemberHealthIssue.Superseded);
        Beat(Leader.Beats(3) with { KnownIncarnation = _node.Options.Incarnation }).HealthIssue.ShouldBe(MemberHealthIssue.None);
    }

    [Fact]
    public void A_follower_reports_a_hung_disk_until_the_write_completes()
    {
        Beat(Leader.Beats(2));
        _node.Receive(Leader.Appends(2, 2, 1, [2]));
        var reported = new List<MemberHealthIssue>();
        for (var beat = 0; beat < 10; beat++)
        {
            Pass(timeouts: 0.5);
            _node.Receive(Leader.Beats(2));
            reported.Add(Leader.Take<HeartbeatReply>().HealthIssue);
        }

        reported.ShouldBe([.. Enumerable.Repeat(MemberHealthIssue.None, 9), MemberHealthIssue.DiskHung]);
        _node.Sync();
        Beat(Leader.Beats(2)).HealthIssue.ShouldBe(MemberHealthIssue.None);
    }

    [Fact]
    public void A_pause_of_the_process_is_not_a_hung_disk()
    {
        Beat(Leader.Beats(2));
        _node.Receive(Leader.Appends(2, 2, 1, [2]));
        Pass(timeouts: 10);
        _node.Core.HealthIssue.ShouldBe(MemberHealthIssue.None);
    }

    [Fact]
    public void A_member_that_lost_entries_acknowledges_no_snapshot()
    {
        Beat(Leader.Beats(2, commit: 3));
        _node.Turn(new SnapshotArrived(_node.Core.Leader, 2, new(2, 1, new Membership(CoreCluster.View(3)), CoreCluster.View(3))));
        _node.Sync();
        Leader.Take().ShouldBeEmpty();
    }

    private void Pass(double timeouts)
    {
        _node.Cluster.Now += _node.Options.ElectionTimeout * timeouts;
        _node.Turn(Tick.Instance);
    }

    private HeartbeatReply Beat(Heartbeat heartbeat)
    {
        _node.Receive(heartbeat);
        _node.Sync();
        return Leader.Take<HeartbeatReply>();
    }
}
