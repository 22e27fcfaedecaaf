using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Members;

/// <summary>
/// A solo member bootstraps a cluster of one and keeps its whole log. Members added later get the same list of initial members.
/// </summary>
[Trait("Row", "CO-4")]
public sealed class ClusterOfOneTests
{
    [Fact]
    public void The_log_of_a_solo_node_ends_with_a_new_configuration_in_a_higher_term()
    {
        var node = WithTail(new HardState(7, CoreCluster.Id(2), true, CoreCluster.View(3)));
        var solo = ClusterOfOne.Create(node.Durable, new(node.Id, 1001), MemberContact.Unknown);
        Logs.Text(solo.Entries.SkipLast(1)).ShouldBe(Logs.Text(node.Entries));
        var last = solo.Entries[^1];
        (last.Index, last.Term, last.Kind).ShouldBe((5, 8, EntryKind.Configuration));
        Membership.Decode(last.Payload.Span).Voters.ShouldBe([new(node.Id, 1001)]);
        solo.State.ShouldBe(new HardState(8, MemberId.None, true, [new(node.Id, 1001)]));
        solo.Snapshot.ShouldBe(SnapshotMetadata.None);
    }

    [Fact]
    public void The_new_term_is_higher_than_the_term_of_the_last_entry()
    {
        var original = new DurableState(HardState.Initial, [])
        {
            Base = new(41, 3, IsReset: false), Snapshot = new(41, 3, Membership.Empty, []),
        };
        var solo = ClusterOfOne.Create(original, new(CoreCluster.Id(1), 1001), MemberContact.Unknown);
        (solo.State.Term, solo.LastIndex, solo.LastTerm).ShouldBe((4, 42, 4));
    }

    [Fact]
    public void A_solo_node_commits_its_whole_log_alone()
    {
        var node = WithTail(new HardState(3, MemberId.None, true, CoreCluster.View(3)));
        var (original, cluster) = (Logs.Text(node.Entries), node.Cluster);
        var solo = node.MakeSolo();
        cluster.AdvanceToDeadline(solo);
        solo.Sync();
        solo.Role.ShouldBe(Role.Leader);
        solo.CommitIndex.ShouldBe(6, "the old entries, the new configuration and the first entry of the term");
        Logs.Text(solo.Applied.Take(4)).ShouldBe(original);
        GetVoters(solo).ShouldBe([1]);
        solo.Core.Membership.IsJoint.ShouldBeFalse();
        cluster.Network.ShouldBeEmpty("it knows no other member");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_that_are_added_later_get_the_same_founder_list(bool bySnapshot)
    {
        var cluster = CoreCluster.Of(3, options => options with { TrailingEntries = 0 });
        var leader = cluster.Elect(1);
        leader.Propose(50, 51);
        cluster.Run(TimeSpan.FromSeconds(1));
        cluster[2].IsUp = cluster[3].IsUp = false;
        var solo = leader.MakeSolo();
        cluster.RunUntil(() => solo.Role == Role.Leader && solo.Core.Log.LastIndex == solo.CommitIndex);
        if (bySnapshot) solo.TakeSnapshot();
        Grow(cluster, solo, 1);
        cluster.Run(TimeSpan.FromSeconds(1));

        var newcomer = cluster[4];
        newcomer.Snapshot.Index.ShouldBe(bySnapshot ? solo.Snapshot.Index : 0);
        newcomer.State.Founding.ShouldBe([new(solo.Id, 1001)]);
        cluster.Advance(CoreCluster.Heartbeat * 2, solo);
        newcomer.Core.IsFromOtherCluster(cluster.Sent<Heartbeat>(beat => beat.To == newcomer.Id).Last()).ShouldBeFalse();
        solo.Propose(52);
        cluster.Run(TimeSpan.FromSeconds(1));
        newcomer.CommitIndex.ShouldBe(solo.Core.Log.LastIndex);
        Logs.Text(newcomer.Applied).ShouldBe(Logs.Text(solo.Applied));
    }

    [Fact]
    public void The_snapshots_of_a_solo_node_contain_the_new_founder_list()
    {
        var cluster = CoreCluster.Of(3, options => options with { TrailingEntries = 2 });
        var leader = cluster.Elect(1);
        leader.Propose(50, 51, 52, 53);
        cluster.Run(TimeSpan.FromSeconds(1));
        leader.TakeSnapshot();
        leader.Sync();
        leader.Propose(54);
        leader.Sync();
        var (before, original) = (leader.Snapshot.Index, Logs.Text(leader.Entries));
        cluster[2].IsUp = cluster[3].IsUp = false;
        var solo = leader.MakeSolo();

        solo.Snapshot.Index.ShouldBe(before);
        solo.Snapshot.Founding.ShouldBe([new(solo.Id, 1001)]);
        solo.Snapshot.Membership.Voters.ShouldBe([new(solo.Id, 1001)]);
        solo.Base.Index.ShouldBe(before - 2);
        Logs.Text(solo.Entries.SkipLast(1)).ShouldBe(original);
        cluster.RunUntil(() => solo.Role == Role.Leader && solo.Core.Log.LastIndex == solo.CommitIndex);
        var committed = solo.Core.Log.LastIndex;
        SnapshotMetadata.None.After([.. solo.Applied]).Founding.ShouldBe([new(solo.Id, 1001)], "regardless of the previous log");
        var secondSolo = solo.MakeSolo();
        cluster.RunUntil(() => secondSolo.Role == Role.Leader && secondSolo.CommitIndex == committed + 2);
        GetVoters(secondSolo).ShouldBe([1]);
        secondSolo.State.Founding.ShouldBe([new(solo.Id, 1002)]);
    }

    /// <summary>Member 1 of three, whose log ends with a joint configuration followed by one more entry.</summary>
    private static CoreNode WithTail(HardState state) => CoreCluster.From(3, _ => new(state,
    [
        CreateConfigEntry(1, 1, new(CoreCluster.View(3))), Logs.CreateEntry(2, 2),
        CreateConfigEntry(3, 2, Joint([1, 2, 3], [1, 2, 3, 4, 5])), Logs.CreateEntry(4, 3),
    ]))[1];
}
