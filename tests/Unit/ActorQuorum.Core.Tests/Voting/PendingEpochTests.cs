using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>
/// A node must not ask to join another formation until the last epoch that it accepted is durable. Its master stops counting
/// it as a member once it asks. If the node asked earlier, two masters could both count it towards a majority.
/// </summary>
[Trait("Row", "QC-14")]
public sealed class PendingEpochTests
{
    private static readonly VotingMember A = VotingCoreFixture.Member("A", 1);
    private static readonly VotingMember B = VotingCoreFixture.Member("B", 2);
    private static readonly VotingMember C = VotingCoreFixture.Member("C", 3);
    private static readonly VotingEpoch Younger = new(new(2000, 1), 1);
    private static readonly VotingEpoch Elder = new(new(1000, 1), 7);

    [Fact]
    public void A_node_requests_to_join_after_its_promise_is_durable()
    {
        var node = new VotingCoreFixture(new() { Self = B, OnMinority = OnMinority.Wait });
        node.Run(0.5, () => node.Receive(A));
        var roster = node.CreateRoster(new(1, 1), A, B);
        node.ReceiveRoster(A, Younger, ClaimState.Claiming, roster);
        node.Persists.Select(persist => persist.Epoch).ShouldBe([Younger]);
        node.Sent.Clear();

        node.Run(0.9);
        node.Run(0.5, HearElder);
        node.Beats.ShouldNotBeEmpty();
        node.Beats.ShouldAllBe(beat => beat.OpenSince <= roster.Find(B.Id)!.Since);

        node.MakeDurable();
        node.Run(0.2, HearElder);
        node.Beats.Last().Joining.ShouldBe(Elder.Formation, "the node asks to join once its promise is durable");

        void HearElder() => node.Receive(C, beat => beat with
        {
            Epoch = Elder, Master = C.Id, ClaimState = ClaimState.Acting, Counter = Elder.Counter, Stamp = new(7, 1),
        });
    }
}
