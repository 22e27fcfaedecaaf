using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Voting.Tests.Actors;

/// <summary>The tests record each outgoing message together with the role that the application sees when it is sent.</summary>
public sealed class VotingElectionActorTests
{
    private readonly ActorFixture _fixture = new();
    private readonly List<string> _actions = [];
    private readonly VotingActors _actors;

    public VotingElectionActorTests() => _actors = VotingActors.Start(_fixture.Context, new()
    {
        Options = new() { Self = ActorFixture.Self, Seed = 1 }, Epochs = new MemoryEpochStore(), Peers = new RecordingPeers(this),
        Logger = NullLogger.Instance, Stopped = stop => _actions.Add($"stop {stop.Reason}"),
    });

    [Fact]
    [Trait("Row", "QC-6")]
    [Trait("Row", "QC-14")]
    public void A_master_that_leaves_stops_acting_then_says_goodbye_and_then_stops()
    {
        _fixture.Advance(TimeSpan.FromSeconds(3));
        _actors.View.Status.Role.ShouldBe(VotingRole.Master);
        _fixture.Tell(_actors.Election, Connected(ActorFixture.Other));
        _fixture.Advance(TimeSpan.FromSeconds(1));
        _actors.View.Status.Connected.ShouldBe(["B"]);
        _actions.Clear();

        _actors.Leave();
        _fixture.Advance(TimeSpan.FromSeconds(3));

        _actions[0].ShouldBe("send Goodbye to B as None");
        _actions[..^1].ShouldAllBe(action => action == _actions[0]);
        _actions[^1].ShouldBe("stop Dispatched");
    }

    [Fact]
    [Trait("Row", "QC-1")]
    public void The_actor_connects_to_an_unknown_peer_before_replying()
    {
        _fixture.Tell(_actors.Election, Connected(ActorFixture.Other));
        _actions[..2].ShouldBe(["connect B 10.0.0.2:2", "send Beat to B as None"]);
    }

    [Fact]
    public void Raft_messages_are_ignored()
    {
        var message = new Consensus(new TimeoutNow(0, ActorFixture.Other.Id, ActorFixture.Self.Id, 1, 1));
        _fixture.Tell(_actors.Election, PeerRouting.ToActorMessage(ActorFixture.Other.Id, message));
        _fixture.Tell(_actors.Election, IgnoredMessage.Instance);
        _fixture.Lifetime.HasEnded.ShouldBeFalse();
    }

    private static UnknownPeerConnected Connected(VotingMember member) =>
        new(member.Id, PeerContact.GetAddress(member)) { BirthMs = member.BirthMs };

    private sealed class RecordingPeers(VotingElectionActorTests test) : IPeers
    {
        public bool Send(RaftMessage message) => throw new NotSupportedException();

        public bool Send(MemberId to, PeerMessage message)
        {
            var ballot = ((Ballot)message).Message;
            test._actions.Add($"send {ballot.GetType().Name} to B as {test._actors.View.Status.Role}");
            if (ballot is Beat beat) test._actors.Election.Tell(new FromPeer(to, new Ballot(AnswerTo(beat))));
            return true;
        }

        /// <summary>Replies as a peer that acknowledges beats but abstains from voting.</summary>
        private static Beat AnswerTo(Beat beat) => new(
            beat.To, beat.From, beat.Sequence, beat.SentAt, EchoedAt: beat.SentAt,
            default, default, default, default, default, default, 0, default, 0, Participation.Abstaining, 0);

        public void Connect(MemberId member, PeerAddress address) => test._actions.Add($"connect {address.Name} {address.Address}");

        public void Disconnect(MemberId member) => test._actions.Add($"disconnect {member}");

        public PeerConnection GetConnectionStatus(MemberId member) => new(member, true);
    }
}
