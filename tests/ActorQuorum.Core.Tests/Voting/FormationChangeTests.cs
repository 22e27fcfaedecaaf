using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

[Trait("Row", "QC-11")]
public sealed class FormationChangeTests
{
    private static readonly VotingMember A = VotingCoreRig.Member("A", 1);
    private static readonly VotingMember B = VotingCoreRig.Member("B", 2);
    private static readonly VotingMember C = VotingCoreRig.Member("C", 3);
    private static readonly VotingEpoch Epoch = new(new(1000, 1), 1);

    [Fact]
    public void A_member_that_moves_to_another_formation_is_logged_once()
    {
        var node = new VotingCoreRig(new() { Self = B, OnMinority = OnMinority.Wait });
        node.Run(0.5, () => node.Receive(A));
        node.ReceiveRoster(A, Epoch, ClaimState.Claiming, node.CreateRoster(new(1, 1), A, B, C));
        node.MakeDurable();
        node.Run(0.5, () =>
        {
            node.Receive(A, InSameFormation);
            node.Receive(C, InSameFormation);
        });
        node.Run(0.5, () =>
        {
            node.Receive(A, InSameFormation);
            node.Receive(C, InOtherFormation);
        });
        node.Events.OfType<MemberLeft>().ShouldBe([new MemberLeft(C, new(500, 1))]);
    }

    private static Beat InSameFormation(Beat beat) => beat with
    {
        Epoch = Epoch, Master = A.Id, ClaimState = beat.From == A.Id ? ClaimState.Acting : ClaimState.None,
        Stamp = new(1, 1), Counter = 1, Vote = A.Id,
    };

    private static Beat InOtherFormation(Beat beat) => beat with
    {
        Epoch = new(new(500, 1), 3), Master = new MemberId(77), Stamp = new(3, 1), Counter = 3, Vote = new MemberId(77),
    };
}
