using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>
/// A peer counts as live only if messages flow in both directions. Each heartbeat therefore echoes the last heartbeat received from
/// that peer.
/// </summary>
[Trait("Row", "QC-7")]
public sealed class AnswerTests
{
    private static readonly VotingMember A = new(new MemberId(1), "A", "a", 1, 1000);
    private static readonly VotingMember B = new(new MemberId(2), "B", "b", 2, 2000);

    private readonly VotingCore _core = new(new() { Self = B }, VotingEpoch.None, TimeSpan.Zero);
    private readonly List<VotingEvent> _events = [];
    private TimeSpan _lastSent;
    private VotingStop? _stop;
    private long _sequence;

    [Fact]
    public void A_new_node_counts_only_peers_that_have_answered()
    {
        Step(400, new PeerFound(A));
        for (var ms = 450; ms < 1500; ms += 50)
        {
            Step(ms, Beat(echoed: TimeSpan.Zero));
            Step(ms, VotingTick.Instance);
        }

        _events.ShouldBeEmpty();
        _stop.ShouldBeNull();
    }

    [Fact]
    public void A_peer_counts_once_it_has_answered()
    {
        Step(400, new PeerFound(A));
        Step(450, Beat(echoed: TimeSpan.Zero));
        _lastSent.ShouldBeGreaterThan(TimeSpan.Zero);
        Step(500, Beat(echoed: _lastSent));
        _events.ShouldBe([new MemberAdded(A, 2)]);
    }

    [Fact]
    public void A_pause_of_the_node_does_not_make_a_silent_peer_live()
    {
        var node = new VotingCoreFixture(new() { Self = B, OnMinority = OnMinority.Wait });
        node.Receive(A, WithoutEcho);
        node.Receive(A);
        var echoed = TimeSpan.Zero;
        node.Run(0.1, () => node.Receive(A, beat => beat with { EchoedAt = echoed = beat.EchoedAt }));
        node.Run(2, () => node.Receive(A, beat => beat with { EchoedAt = echoed }));
        node.Events.OfType<MemberLost>().Count().ShouldBe(1);

        node.Pause(1);
        node.Receive(A, beat => beat with { EchoedAt = echoed });
        node.Run(0.5, () => node.Receive(A, beat => beat with { EchoedAt = echoed }));
        node.Events.ShouldNotContain(e => e is MemberReturned);

        static Beat WithoutEcho(Beat beat) => beat with { EchoedAt = TimeSpan.Zero };
    }

    private MessageReceived Beat(TimeSpan echoed) => new(new Beat(
        A.Id, B.Id, ++_sequence, TimeSpan.FromSeconds(50), echoed, VotingEpoch.None, MemberId.None, ClaimState.None, default, A.Id,
        VotingMetric.EarliestBirth, 0, FormationId.None, 0, Participation.Ordinary, A.Id.Value));

    private void Step(int ms, VotingInput input)
    {
        _core.Step(TimeSpan.FromMilliseconds(ms), input);
        var effects = _core.EndTurn();
        _events.AddRange(effects.Events);
        _stop ??= effects.Stop;
        if (effects.Messages.OfType<Beat>().LastOrDefault() is { } sent) _lastSent = sent.SentAt;
        _core.BeginTurn();
    }
}
