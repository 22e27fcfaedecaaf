using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

public sealed class DeterminismTests
{
    [Fact]
    public void Different_seeds_give_different_deadlines()
    {
        var waits = Enumerable.Range(0, 20).Select(seed =>
        {
            var node = CoreCluster.Of(3, o => o with { Seed = (ulong)seed })[1];
            var start = node.Cluster.Now;
            node.Cluster.AdvanceToDeadline(node);
            return node.Cluster.Now - start;
        });
        waits.Distinct().Count().ShouldBeGreaterThan(5);
    }

    [Fact]
    public void The_generator_returns_the_documented_sequence()
    {
        // The reference values of SplitMix64 for the seed 1234567.
        var random = new SplitMix64(1234567);
        new[] { random.Next(), random.Next(), random.Next() }.ShouldBe(
            [6457827717110365317ul, 3203168211198807973ul, 9817491932198370423ul]);
    }

    [Fact]
    public void Random_times_are_within_their_limits()
    {
        var random = new SplitMix64(5);
        for (var i = 0; i < 1000; i++)
            random.Between(TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(6)).ShouldBeInRange(
                TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(6) - TimeSpan.FromTicks(1));
        random.Below(1).ShouldBe(0);
        random.Below(0).ShouldBe(0);
    }
}
