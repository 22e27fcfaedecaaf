using ActorQuorum.Actors.Shared;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors;

/// <summary>An idle node sleeps longer, and misses no deadline.</summary>
public sealed class IdleTickSkipperTests
{
    [Fact]
    public void No_tick_after_the_deadline_is_left_out_and_no_gap_is_too_long()
    {
        var random = new Random(1);
        for (var i = 0; i < 10_000; i++)
        {
            var (untilDeadline, period, maxGap) = (Draw(-100, 1000), Draw(1, 100), Draw(1, 500));

            var skipped = IdleTickSkipper.CountSkippableTicks(untilDeadline, period, maxGap);

            (skipped == 0 || CanSkip(skipped)).ShouldBeTrue();
            CanSkip(skipped + 1).ShouldBeFalse();

            bool CanSkip(int count) => count * period <= untilDeadline && (count + 1) * period <= maxGap;
        }

        TimeSpan Draw(int min, int max) => TimeSpan.FromMilliseconds(random.Next(min, max));
    }

    [Theory]
    [InlineData("idle", 2)]
    [InlineData("no leader", 0)]
    [InlineData("new entry", 1)]
    [InlineData("request", 1)]
    [InlineData("storage", 1)]
    [InlineData("upkeep", 1)]
    public void A_node_with_a_leader_skips_ticks_but_has_one_per_heartbeat_while_it_is_busy(string state, int expected)
    {
        var node = new NodeFixture();
        var ticks = new IdleTickSkipper(node.Context, node.Node.View, node.Node.Options.Election, node.Pending);
        node.Context.CoreDueAt = TimeSpan.FromHours(1);
        if (state != "no leader") node.Turn(NodeFixture.Other);
        if (state == "new entry") node.Node.ElectionStatus.Core = node.Node.View.Core with { LastIndex = 1 };
        if (state == "request") node.Ask();
        node.Context.IsStorageBusy = state == "storage";
        node.Context.IsMaintenanceBusy = state == "upkeep";

        ticks.CountNeedlessTicks().ShouldBe(expected);

        ticks.OnTimer();
        node.Context.SkippedTime.ShouldBe(expected * ticks.Period);
    }

    [Fact]
    public void A_long_election_timeout_does_not_delay_the_deadlines_of_requests()
    {
        var fixture = new ActorFixture();
        var options = TestReplica.Options with { Election = new() { Timeout = TimeSpan.FromMinutes(1) } };
        var node = TestReplica.Create(new RecordedPeers(), options);
        node.ElectionStatus.Core = new(Role.Follower, 1, NodeFixture.Other, 0, 0, true);
        fixture.Context.CoreDueAt = TimeSpan.FromMinutes(1);

        PendingRequests pending = new(node.View, node.Options.Limits, node.Health, node.Memory, node.Metrics);
        new IdleTickSkipper(fixture.Context, node.View, node.Options.Election, pending)
            .CountNeedlessTicks().ShouldBe(3);
    }
}
