using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>A single damaged or forged message must not exhaust the epoch counter.</summary>
[Trait("Row", "QC-14")]
public sealed class CounterTests
{
    private const long Poison = 1L << 60;
    private static readonly VotingMember UnknownPeer = VotingCoreFixture.Member("X", 99);
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    public void A_beat_with_an_impossible_counter_does_not_prevent_later_elections() =>
        ElectAfter(to => new Beat(
            UnknownPeer.Id, to, 1, TimeSpan.FromSeconds(1), TimeSpan.Zero, VotingEpoch.None, MemberId.None, ClaimState.None, default,
            UnknownPeer.Id, VotingMetric.EarliestBirth, Poison, FormationId.None, 0, Participation.Ordinary, 0));

    [Fact]
    public void A_roster_with_an_impossible_counter_does_not_prevent_later_elections() =>
        ElectAfter(to => new RosterUpdate(
            UnknownPeer.Id, to, 1, TimeSpan.FromSeconds(1), new(new(1, 1), Poison), ClaimState.Acting, Roster.Empty));

    [Fact]
    public void A_goodbye_with_an_impossible_counter_does_not_prevent_later_elections() =>
        ElectAfter(to => new Goodbye(UnknownPeer.Id, to, VotingEpoch.None, true, Poison));

    [Fact]
    public void A_high_but_possible_counter_is_accepted()
    {
        var node = new VotingCoreFixture(new() { Self = VotingCoreFixture.Member("A", 1) });
        node.Receive(VotingCoreFixture.Member("B", 2), beat => beat with { Counter = 1_000_000_000 });
        node.Run(
            4, () => node.Receive(VotingCoreFixture.Member("B", 2), beat => beat with { Counter = 1_000_000_000, Vote = new MemberId(1) }));
        node.Persists.Last().Epoch.Counter.ShouldBe(1_000_000_001);
    }

    [Theory]
    [InlineData(5, 900, 901)]
    [InlineData(900, 5, 900)]
    [InlineData(0, VotingOptions.MaxFirstCounter, VotingOptions.MaxFirstCounter + 1)]
    public void A_claim_starts_at_the_first_counter_unless_a_peer_has_reached_it(long first, long seen, long claimed)
    {
        var node = new VotingCoreFixture(new() { Self = VotingCoreFixture.Member("A", 1), FirstCounter = first });
        node.Run(4, () => node.Receive(VotingCoreFixture.Member("B", 2), beat => beat with { Counter = seen, Vote = new MemberId(1) }));
        node.Persists[0].Epoch.Counter.ShouldBe(claimed);
    }

    private void ElectAfter(Func<MemberId, VotingMessage> poison)
    {
        _cluster.StartMany(3);
        _cluster.RunUntil(() => IsAgreed("A", 3), 5, "three agree");
        foreach (var node in _cluster.Running)
        {
            node.Handle(new PeerFound(UnknownPeer));
            node.Handle(new MessageReceived(poison(node.Self.Id)));
        }

        _cluster.RunFor(1);
        _cluster["A"].Crash();
        _cluster.RunUntil(() => IsAgreed("B", 2), 5, "B takes over from A");
        _cluster["B"].Core.ActingEpoch.Counter.ShouldBeLessThan(100);
    }

    private bool IsAgreed(string master, int live) =>
        _cluster[master].IsActing && _cluster.Running.Count() == live && _cluster.Running.All(node => node.Master == master);
}
