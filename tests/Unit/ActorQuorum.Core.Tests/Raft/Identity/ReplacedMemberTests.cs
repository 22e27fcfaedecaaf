using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Raft.Identity;

/// <summary>A member is running from both its replaced data directory and its new one. Only the new one can vote.</summary>
[Trait("Row", "RN-5")]
public sealed class ReplacedMemberTests
{
    private static readonly ulong s_replaced = CoreCluster.GetIncarnation(2);
    private static readonly ulong s_bound = CoreCluster.GetIncarnation(2) + 1;

    [Fact]
    public void A_replaced_data_directory_cannot_vote()
    {
        var node = NodeThatKnowsOfTheReplacement(2);
        node.Receive(node.Peer(1).AsksPreVote(1, 1, 1));
        node.Peer(1).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Receive(node.Peer(1).AsksVote(2, 1, 1));
        node.Sync();
        node.Peer(1).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
    }

    [Fact]
    public void A_replaced_data_directory_starts_no_election()
    {
        var node = NodeThatKnowsOfTheReplacement(2);
        Should.Throw<InvalidOperationException>(() => node.Cluster.AdvanceToDeadline(node)).Message.ShouldContain("does not campaign");
        node.Role.ShouldBe(Role.Follower);
        node.Peer(1).Take().OfType<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void Only_the_new_data_directory_of_a_member_gets_votes()
    {
        var node = NodeThatKnowsOfTheReplacement(1);
        node.Receive((node.Peer(2) with { Incarnation = s_replaced }).AsksVote(2, 1, 1));
        node.Sync();
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeFalse();
        node.Receive((node.Peer(2) with { Incarnation = s_bound }).AsksVote(2, 1, 1));
        node.Sync();
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeTrue();
    }

    [Fact]
    public void A_candidate_with_a_data_directory_that_is_not_in_the_log_yet_gets_a_vote()
    {
        var node = NodeThatKnowsOfTheReplacement(1);
        node.Receive((node.Peer(2) with { Incarnation = s_bound + 1 }).AsksVote(2, 2, 1));
        node.Sync();
        node.Peer(2).Take<RequestVoteReply>().IsGranted.ShouldBeTrue("its binding entry may lie beyond the end of this log");
    }

    [Fact]
    public void A_late_message_about_the_founding_does_not_replace_the_configuration_of_a_snapshot()
    {
        var grown = new SnapshotMetadata(9, 1, new Membership(CoreCluster.View(5)), CoreCluster.View(3));
        var node = CoreCluster.From(3, _ => new DurableState(new(1, MemberId.None, false, CoreCluster.View(3)), [])
        {
            Base = new(9, 1, IsReset: false), Snapshot = grown,
        })[2];
        node.Receive(node.Peer(1).Introduces(FoundingPhase.Proven, [.. CoreCluster.View(3)]));
        node.Core.CanVote.ShouldBeTrue();
        node.Core.Membership.Voters.Length.ShouldBe(5, "otherwise two of the three founders could outvote a cluster of five");
    }

    private static CoreNode NodeThatKnowsOfTheReplacement(int number) => CoreCluster.From(3, _ => new(
        new(1, MemberId.None, true, CoreCluster.View(3)),
        [CreateConfigEntry(1, 1, new Membership(CoreCluster.View(3)).Bind(CoreCluster.Id(2), s_bound))]))[number];
}
