using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>The votes of five nodes are split: two for A, two for C and one for E. Each test shows the view of one group.</summary>
[Trait("Row", "QC-4")]
public sealed class SplitTests
{
    private const double UntilResolved = 4;

    [Fact]
    public void The_smallest_group_leaves()
    {
        var node = Split("E");
        node.Stop!.Reason.ShouldBe(VotingStopReason.NoMajority);
        node.Stop.Text.ShouldContain("1 voted like this node, 2 for A");
    }

    [Fact]
    public void The_group_with_the_worse_candidate_leaves()
    {
        var node = Split("C");
        node.Stop!.Reason.ShouldBe(VotingStopReason.NoMajority);
        node.Stop.Text.ShouldContain("2 voted like this node, 2 for A");
    }

    [Fact]
    public void The_group_with_the_best_candidate_stays_and_recounts_the_votes()
    {
        var node = Split("A");
        node.Stop.ShouldBeNull();
        node.Persists.ShouldBeEmpty("two of five are not a majority");
        foreach (var name in new[] { "C", "D", "E" })
            node.Handle(new MessageReceived(new Goodbye(Member("A", name).Id, node.Core.Self.Id, VotingEpoch.None, true, 0)));
        node.Run(1, () => node.Receive(Member("A", "B"), VotesFor("A", "A")));
        node.Persists.Single().Epoch.Counter.ShouldBe(1);
        node.Core.Roster.Members.Select(entry => entry.Member.Name).ShouldBe(["A", "B"]);
    }

    [Fact]
    public void A_waiting_node_joins_the_winner()
    {
        var node = Split("E", OnMinority.Wait);
        node.Core.Participation.ShouldBe(Participation.Abstaining);
        node.Beats.Last().Vote.ShouldBe(MemberId.None);
        node.Events.OfType<MajorityAwaited>().Count().ShouldBe(1);

        var (a, epoch) = (Member("E", "A"), new VotingEpoch(new(5000, 1), 1));
        node.Run(0.3, () => node.Receive(a, beat => beat with
        {
            Epoch = epoch, Master = a.Id, ClaimState = ClaimState.Acting, Stamp = new(1, 1), Counter = 1,
        }));
        node.Beats.Last().Joining.ShouldBe(epoch.Formation);
        node.ReceiveRoster(a, epoch, ClaimState.Acting, node.CreateRoster(new(1, 2), a, Member("E", "B"), node.Core.Self));
        node.MakeDurable();
        node.Core.Epoch.ShouldBe(epoch);
        node.Core.Participation.ShouldBe(Participation.Ordinary);
    }

    [Fact]
    public void A_waiting_node_without_a_winner_votes_again_after_a_while()
    {
        var node = Split("E", OnMinority.Wait);
        node.Run(6, () => HearOthers(node, "E"));
        node.Events.OfType<MajorityAwaited>().Count().ShouldBe(2, "the votes of the others are still split");
        node.Beats.ShouldContain(beat => beat.Vote == node.Core.Self.Id
            && beat.Sequence > node.Beats.First(earlier => earlier.Participation == Participation.Abstaining).Sequence);
    }

    /// <summary>The node under test votes for the lowest port, which is its own.</summary>
    private static VotingCoreFixture Split(string self, OnMinority onMinority = OnMinority.Stop)
    {
        var node = new VotingCoreFixture(new() { Self = Member(self, self), Metric = VotingMetric.LowestPort, OnMinority = onMinority });
        for (var i = 0; i < UntilResolved / 0.05 && node.Stop is null && node.Core.Participation == Participation.Ordinary; i++)
            node.Run(0.05, () => HearOthers(node, self));
        return node;
    }

    private static void HearOthers(VotingCoreFixture node, string self)
    {
        foreach (var (name, vote) in new[] { ("A", "A"), ("B", "A"), ("C", "C"), ("D", "C"), ("E", "E") })
            if (name != self) node.Receive(Member(self, name), VotesFor(self, vote));
    }

    private static Func<Beat, Beat> VotesFor(string self, string vote) => beat => beat with { Vote = Member(self, vote).Id };

    private static VotingMember Member(string self, string name) =>
        VotingCoreFixture.Member(name, (ulong)(name[0] - 'A' + 1), name == self ? 1 : 9000 + name[0]);
}
