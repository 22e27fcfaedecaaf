using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors;

/// <summary>At most one tick waits in a mailbox.</summary>
public sealed class ClockActorTests
{
    private readonly ActorFixture _fixture = new();
    private readonly IActorRef _clock;

    public ClockActorTests() => _clock = _fixture.Context.Start("clock", () => new ClockActor(_fixture.Context));

    [Fact]
    public void Only_one_tick_is_queued_no_matter_how_often_the_timer_fires()
    {
        for (var i = 0; i < 5; i++) Tell(ClockMessage.TimerFired);
        _fixture.Election.ShouldBe([Tick.Instance]);
        _fixture.Node.ShouldBe([NodeTick.Instance]);
    }

    [Fact]
    public void A_slow_actor_delays_only_its_own_ticks()
    {
        Tell(ClockMessage.TimerFired);
        Tell(ClockMessage.ElectionTicked);
        Tell(ClockMessage.TimerFired);
        _fixture.Election.Count.ShouldBe(2);
        _fixture.Node.Count.ShouldBe(1);
        Tell(ClockMessage.NodeTicked);
        Tell(ClockMessage.TimerFired);
        _fixture.Node.Count.ShouldBe(1, "the node gets every other tick");
        Tell(ClockMessage.TimerFired);
        _fixture.Election.Count.ShouldBe(2);
        _fixture.Node.Count.ShouldBe(2);
    }

    [Fact]
    public void The_storage_and_snapshot_actors_get_one_tick_each_time_they_are_busy()
    {
        for (var i = 0; i < 4; i++) Tell(ClockMessage.TimerFired);
        (_fixture.Storage.Count, _fixture.Snapshots.Count).ShouldBe((0, 0));
        _fixture.Context.IsStorageBusy = _fixture.Context.IsMaintenanceBusy = true;
        for (var i = 0; i < 4; i++) Tell(ClockMessage.TimerFired);
        (_fixture.Storage.Count, _fixture.Snapshots.Count).ShouldBe((1, 1));
    }

    [Fact]
    public void The_node_gets_the_first_tick_after_a_rest()
    {
        Tell(ClockMessage.TimerFiredAfterIdle);
        _fixture.Node.ShouldBe([NodeTick.Instance]);
    }

    private void Tell(ClockMessage message) => _fixture.Tell(_clock, message);
}
