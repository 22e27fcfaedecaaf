using System.Collections.Immutable;
using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Replicas;
using Akka.Actor;
using Akka.TestKit;

namespace ActorQuorum.Tests.Actors.Election;

/// <summary>
/// Runs the ElectionActor in Akka's TestKit, with probes in place of the node's other actors and the other members. Everything runs
/// on the test's thread, and the test advances time manually.
/// </summary>
public sealed class ElectionActorTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMilliseconds(300);
    private static readonly Voter[] s_members = [new(new(1), 0xA), new(new(2), 0xB), new(new(3), 0xC)];
    private readonly ManualTime _time = new();
    private readonly ActorLifetime _lifetime = new();
    private readonly TestProbe _node;
    private readonly TestProbe _others;
    private readonly IActorRef _election;
    private readonly Replica _setup;

    public ElectionActorTests()
        : base($"akka.test.single-expect-default = {Eventually.Deadline.TotalSeconds}s")
    {
        (_node, _others) = (CreateTestProbe("node"), CreateTestProbe("others"));
        var context = new ActorHost(Sys, _time, _lifetime, _ => throw new NotSupportedException()) { Node = _node };
        var peers = new RaftPeers(message => _others.Tell(message));
        context.Storage = ActorOfAsTestActorRef(() => new InstantStorage(context, peers));
        var options = new RaftOptions
        {
            Self = s_members[0].Id, Incarnation = 0xA, Members = [.. s_members.Select(member => member.Id)],
            ElectionTimeout = s_timeout, Seed = 1,
        };
        var core = new RaftCore(options, new(new(1, MemberId.None, Proven: true, [.. s_members]), []), context.Now);
        _setup = TestReplica.Create(peers);
        context.Election = _election = ActorOfAsTestActorRef(() => new ElectionActor(context, _setup, core, hasWaiters: () => true));
    }

    [Fact]
    public void A_member_elected_by_a_majority_stays_leader_until_it_sees_a_higher_term()
    {
        _others.SetAutoPilot(new DelegateAutoPilot((_, message) =>
        {
            if (message is RequestVote request) _election.Tell(new Received(VoteFor(request)));
            return AutoPilot.KeepRunning;
        }));

        Advance(2 * s_timeout);
        _node.FishForMessage(message => message is ElectionTurn { Status.Role: Role.Leader });

        _election.Tell(new Received(
            new Heartbeat(0, s_members[1].Id, s_members[0].Id, Term: 9, Incarnation: 0xB, CommitIndex: 0, Round: 1)));
        _node.FishForMessage(message => message is ElectionTurn { Status: { Role: Role.Follower, Term: 9 } });
    }

    [Fact]
    public void A_constant_election_message_is_ignored()
    {
        _election.Tell(new FromPeer(s_members[1].Id, new Ballot(new GoodbyeAcknowledged(s_members[1].Id, s_members[0].Id))));
        _lifetime.Failure.ShouldBeNull();
        _others.HasMessages.ShouldBeFalse();

        Advance(2 * s_timeout);
        _others.FishForMessage(message => message is RequestVote);
    }

    [Fact]
    public void A_commit_is_published_without_a_message_to_the_node_actor()
    {
        ImmutableArray<Entry> entries = [new(1, 1, EntryKind.Command, new byte[10]), new(2, 1, EntryKind.Command, new byte[10])];
        var append = new AppendEntries(0, s_members[1].Id, s_members[0].Id, Term: 1, Incarnation: 0xB, 0, 0, entries, CommitIndex: 0);
        _election.Tell(new Received(append));
        while (_node.HasMessages) _node.ExpectMsg<ElectionTurn>();

        _election.Tell(new Received(append with { CommitIndex = 2 }));
        _setup.View.Status.CommitIndex.ShouldBe(2);
        _node.HasMessages.ShouldBeFalse();
    }

    [Fact]
    public void A_member_without_a_majority_never_becomes_leader()
    {
        Advance(100 * s_timeout);
        _lifetime.Failure.ShouldBeNull();
        _others.HasMessages.ShouldBeTrue("the member requests votes");
        while (_node.HasMessages) _node.ExpectMsg<ElectionTurn>().Status.Role.ShouldNotBe(Role.Leader);
    }

    /// <summary>Advances the time in small steps, because an actor that misses many ticks assumes that its process was paused.</summary>
    private void Advance(TimeSpan time)
    {
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += s_timeout / 10)
        {
            _time.Advance(s_timeout / 10);
            _election.Tell(Tick.Instance);
        }
    }

    private static RequestVoteReply VoteFor(RequestVote request) => new(
        0, request.To, request.From, request.Term, s_members.Single(member => member.Id == request.To).Incarnation,
        request.Term, IsGranted: true, request.IsPreVote);
}
