using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Voting.Tests.Actors;

public sealed class VotingNodeActorTests
{
    private readonly ActorFixture _fixture = new();
    private readonly VotingView _view = new(ActorFixture.Self);
    private readonly List<VotingStop> _stops = [];
    private readonly IActorRef _actor;

    public VotingNodeActorTests()
    {
        Discovery = new(new NoBroadcast(), 1, ActorFixture.Self, NullLogger.Instance, new(TimeProvider.System, TimeSpan.FromSeconds(10)));
        var schedule = new AnnouncementSchedule(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5), seed: 1);
        _actor = _fixture.Context.Start("node", () => new VotingNodeActor(_fixture.Context, _view, Discovery, schedule, _stops.Add));
    }

    private PeerDiscovery Discovery { get; }

    [Fact]
    [Trait("Row", "QC-1")]
    public void The_node_announces_itself_sooner_when_it_is_alone_or_has_lost_a_peer()
    {
        AnnouncementsWithin(ticks: 10).ShouldBe(4);
        _view.Update(new ElectionSnapshot(default, null, default, [new(ActorFixture.Other, MemberState.Live, false)]));
        AnnouncementsWithin(ticks: 40).ShouldBe(1);
        _fixture.Tell(_actor, new AnnounceSoon());
        AnnouncementsWithin(ticks: 1).ShouldBe(1);
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public void Discovered_nodes_are_forwarded_to_the_election_actor()
    {
        _fixture.Tell(_actor, new PeerFound(ActorFixture.Other));
        _fixture.SentMessages.ShouldBe([new PeerFound(ActorFixture.Other)]);
    }

    [Fact]
    public void The_node_stops_when_the_election_has_ended()
    {
        var stop = new VotingStop(VotingStopReason.Dispatched, "");
        _fixture.Tell(_actor, new ElectionEnded(stop));
        _stops.ShouldBe([stop]);
    }

    [Fact]
    public void A_Raft_message_is_ignored()
    {
        _fixture.Tell(_actor, new FromPeer(ActorFixture.Other.Id, new Forward(1, RequestKind.Query, default, TimeSpan.Zero)));
        (_fixture.Lifetime.HasEnded, _fixture.SentMessages.Count).ShouldBe((false, 0));
    }

    private long AnnouncementsWithin(int ticks)
    {
        var before = Discovery.Counters.Sent;
        for (var i = 0; i < ticks; i++)
        {
            _fixture.Advance(TimeSpan.FromMilliseconds(100));
            _fixture.Tell(_actor, NodeTick.Instance);
        }

        return Discovery.Counters.Sent - before;
    }

    private sealed class NoBroadcast : IBroadcast
    {
        public void Start(DatagramHandler receive)
        {
        }

        public void Send(ReadOnlyMemory<byte> datagram)
        {
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
