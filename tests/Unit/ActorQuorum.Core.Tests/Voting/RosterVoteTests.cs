using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

[Trait("Row", "QC-2")]
public sealed class RosterVoteTests
{
    private static readonly VotingMember A = VotingCoreFixture.Member("A", 1);
    private static readonly VotingMember B = VotingCoreFixture.Member("B", 2);
    private static readonly VotingMember C = VotingCoreFixture.Member("C", 3);
    private static readonly VotingEpoch Epoch = new(new(1000, 1), 1);

    /// <summary>
    /// A busy master's next heartbeat can be late. If a majority voted for another node in the meantime, the master would resign.
    /// </summary>
    [Fact]
    public void A_member_votes_for_the_master_that_sent_it_a_new_roster()
    {
        var node = new VotingCoreFixture(new() { Self = B });
        node.Run(0.5, HearMaster);
        node.ReceiveRoster(A, Epoch, ClaimState.Acting, node.CreateRoster(new(1, 1), A, B));
        node.MakeDurable();
        node.Run(0.5, HearMaster);
        node.Beats.Last().Vote.ShouldBe(A.Id);

        var before = node.Sent.Count;
        node.ReceiveRoster(A, Epoch, ClaimState.Acting, node.CreateRoster(new(1, 2), A, B, C));
        node.Run(0.2);
        node.Sent.Skip(before).OfType<Beat>().Select(beat => beat.Vote).Distinct().ShouldBe([A.Id]);

        void HearMaster() => node.Receive(A, beat => beat with
        {
            Epoch = Epoch, Master = A.Id, ClaimState = ClaimState.Acting, Stamp = new(1, 1), Counter = 1,
        });
    }

    /// <summary>This node received a later message from C than the bootstrapping node did. Both must count the same members.</summary>
    [Fact]
    public void A_silent_member_of_the_first_roster_counts_as_lost()
    {
        var node = new VotingCoreFixture(new() { Self = B });
        node.Run(0.5, () => node.Receive(C, beat => beat with { OpenSince = 1 }));
        node.Run(0.2, () => node.Receive(A));
        node.ReceiveRoster(A, Epoch, ClaimState.Acting, node.CreateRoster(new(1, 1), A, B, C));
        node.MakeDurable();

        node.Run(1, () => node.Receive(A, beat => beat with
        {
            Epoch = Epoch, Master = A.Id, ClaimState = ClaimState.Acting, Stamp = new(1, 1), Counter = 1,
        }));

        node.Events.OfType<MemberLost>().Select(lost => (lost.Member, lost.Live, lost.Lost)).ShouldBe([(C, 2, 1)]);
    }
}
