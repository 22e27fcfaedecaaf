using ActorQuorum.Actors;
using ActorQuorum.Core.Raft.Turns;
using Akka.Actor;

namespace ActorQuorum.Tests.Actors;

/// <summary>At most one tick waits in a mailbox.</summary>
public sealed class ClockActorTests
{
    private readonly ActorRig _rig = new();
    private readonly IActorRef _clock;

    public ClockActorTests() => _clock = _rig.Context.Start("clock", () => new ClockActor(_rig.Context));

    [Fact]
    public void Only_one_tick_is_queued_no_matter_how_often_the_timer_fires()
    {
        for (var i = 0; i < 5; i++) Tell(ClockMessage.TimerFired);
        _rig.Election.ShouldBe([Tick.Instance]);
        _rig.Node.ShouldBe([NodeTick.Instance]);
    }

    [Fact]
    public void A_slow_actor_delays_only_its_own_ticks()
    {
        Tell(ClockMessage.TimerFired);
        Tell(ClockMessage.ElectionTicked);
        Tell(ClockMessage.TimerFired);
        _rig.Election.Count.ShouldBe(2);
        _rig.Node.Count.ShouldBe(1);
        Tell(ClockMessage.NodeTicked);
        Tell(ClockMessage.TimerFired);
        _rig.Node.Count.ShouldBe(1, "the node gets every other tick");
        Tell(ClockMessage.TimerFired);
        _rig.Election.Count.ShouldBe(2);
        _rig.Node.Count.ShouldBe(2);
    }

    [Fact]
    public void The_storage_and_snapshot_actors_get_one_tick_each_time_they_are_busy()
    {
        for (var i = 0; i < 4; i++) Tell(ClockMessage.TimerFired);
        (_rig.Storage.Count, _rig.Snapshots.Count).ShouldBe((0, 0));
        _rig.Context.IsStorageBusy = _rig.Context.IsUpkeepBusy = true;
        for (var i = 0; i < 4; i++) Tell(ClockMessage.TimerFired);
        (_rig.Storage.Count, _rig.Snapshots.Count).ShouldBe((1, 1));
    }

    [Fact]
    public void The_node_gets_the_first_tick_after_a_rest()
    {
        Tell(ClockMessage.TimerFiredAfterRest);
        _rig.Node.ShouldBe([NodeTick.Instance]);
    }

    private void Tell(ClockMessage message) => _rig.Tell(_clock, message);
}
