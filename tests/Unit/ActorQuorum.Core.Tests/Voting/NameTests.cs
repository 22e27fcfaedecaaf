using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Node B was silent, and a new process took its name. Then a message from the old process arrives.</summary>
[Trait("Row", "QC-10")]
public sealed class NameTests
{
    private static readonly VotingMember A = VotingCoreFixture.Member("A", 1);
    private static readonly VotingMember OldB = VotingCoreFixture.Member("B", 2);
    private static readonly VotingMember C = VotingCoreFixture.Member("C", 3);
    private static readonly VotingMember NewB = VotingCoreFixture.Member("B", 4);
    private static readonly FormationId Formation = new(1000, 1);

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 1)]
    public void The_old_process_does_not_refuse_the_new_one(long counter, long version)
    {
        var node = Member(OldB, new(1, 1), 1);
        node.Run(0.5, () => Hear(node, NewB, counter, new(counter, version)));
        node.Sent.OfType<Refusal>().ShouldBeEmpty();
        node.Handle(new MessageReceived(new Refusal(NewB.Id, OldB.Id, RejectionReason.NameTaken, NewB, node.Core.Epoch)));
        node.Run(2);
        node.Stop!.Reason.ShouldBe(VotingStopReason.NameTaken);
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 1)]
    public void The_new_process_refuses_the_old_one(long counter, long version)
    {
        var node = Member(NewB, new(counter, version), counter);
        node.Run(0.5, () => Hear(node, OldB, 1, new(1, 1)));
        node.Sent.OfType<Refusal>().ShouldContain(refusal => refusal.To == OldB.Id && refusal.Why == RejectionReason.NameTaken);
    }

    private static VotingCoreFixture Member(VotingMember self, RosterStamp stamp, long counter)
    {
        var node = new VotingCoreFixture(new() { Self = self, OnMinority = OnMinority.Wait });
        node.Run(0.5, () => node.Receive(A));
        node.ReceiveRoster(A, new(Formation, counter), ClaimState.Claiming, node.CreateRoster(stamp, A, self, C));
        node.MakeDurable();
        return node;
    }

    private static void Hear(VotingCoreFixture node, VotingMember from, long counter, RosterStamp stamp) =>
        node.Receive(from, beat => beat with
        {
            Epoch = new(Formation, counter), Master = A.Id, Stamp = stamp, Counter = counter, Vote = A.Id,
        });
}
