using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Replicas;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors.Election;

/// <summary>Runs three ElectionActors in Akka's TestKit, on the test's thread and with a manual clock.</summary>
public sealed class ElectionPartitionTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(30);
    private static readonly Voter[] s_voters = [new(new(1), 0xA), new(new(2), 0xB), new(new(3), 0xC)];
    private readonly ManualTime _time = new();
    private readonly ActorLifetime _lifetime = new();
    private readonly Queue<RaftMessage> _network = [];
    private readonly Member[] _members;

    public ElectionPartitionTests() => _members = [.. s_voters.Select(Start)];

    [Fact]
    public void An_isolated_leader_steps_down_and_later_follows_the_new_leader()
    {
        RunFor(TimeSpan.FromSeconds(2));
        var oldLeader = _members.Single(member => member.Status.Role == Role.Leader);

        oldLeader.IsIsolated = true;
        RunFor(TimeSpan.FromSeconds(2));
        oldLeader.Status.Role.ShouldNotBe(Role.Leader);
        var newLeader = _members.Single(member => member.Status.Role == Role.Leader);
        newLeader.Status.Term.ShouldBeGreaterThan(oldLeader.Status.Term);

        oldLeader.IsIsolated = false;
        RunFor(TimeSpan.FromSeconds(2));
        oldLeader.Status.Role.ShouldBe(Role.Follower);
        oldLeader.Status.Leader.ShouldBe(newLeader.Id);
        oldLeader.Status.CommitIndex.ShouldBe(newLeader.Status.CommitIndex);
    }

    private void RunFor(TimeSpan duration)
    {
        for (var elapsed = TimeSpan.Zero; elapsed < duration; elapsed += s_tick)
        {
            _time.Advance(s_tick);
            foreach (var member in _members) member.Election.Tell(Tick.Instance);
            while (_network.TryDequeue(out var message))
                if (!Find(message.From).IsIsolated && !Find(message.To).IsIsolated)
                    Find(message.To).Election.Tell(new Received(message));
        }

        _lifetime.Failure.ShouldBeNull();
    }

    private Member Find(MemberId id) => _members.Single(member => member.Id == id);

    private Member Start(Voter self)
    {
        var context = new ActorHost(Sys, _time, _lifetime, _ => throw new NotSupportedException()) { Node = CreateTestProbe() };
        var options = new RaftOptions
        {
            Self = self.Id, Incarnation = self.Incarnation, Members = [.. s_voters.Select(voter => voter.Id)],
            ElectionTimeout = 10 * s_tick, Seed = self.Id.Value,
        };
        var core = new RaftCore(options, new(new(1, MemberId.None, Proven: true, [.. s_voters]), []), context.Now);
        var peers = new RaftPeers(_network.Enqueue);
        var node = TestReplica.Create(peers);
        context.Storage = ActorOfAsTestActorRef(() => new InstantStorage(context, peers));
        context.Election = ActorOfAsTestActorRef(() => new ElectionActor(context, node, core, hasWaiters: () => true));
        return new(self.Id, context.Election, node.View);
    }

    private sealed record Member(MemberId Id, IActorRef Election, ReplicaView View)
    {
        /// <summary>The last status that the ElectionActor published.</summary>
        public CoreStatus Status => View.Core;

        public bool IsIsolated { get; set; }
    }
}
