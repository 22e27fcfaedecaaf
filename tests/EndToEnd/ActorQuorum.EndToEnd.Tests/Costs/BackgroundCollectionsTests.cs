using ActorQuorum.Cli.Nodes;

namespace ActorQuorum.EndToEnd.Tests.Costs;

public sealed class BackgroundCollectionsTests
{
    private const int Seconds = 600;

    [Theory]
    [InlineData(1000, 300, Seconds, 33)]
    [InlineData(1000, 300, 10, 7)]
    [InlineData(50, 300, Seconds, 0)]
    [InlineData(1000, 5000, Seconds, 0)]
    public void Only_a_busy_node_whose_pause_could_cause_an_election_keeps_the_collector_awake(
        long heapMiB, int timeoutMilliseconds, int busySeconds, int expected)
    {
        var collections = new BackgroundCollections(TimeSpan.FromMilliseconds(timeoutMilliseconds));
        List<int> starts = [0];

        for (var second = 2; second <= Seconds; second += 2)
        {
            var allocatedBytes = (long)Math.Min(second, busySeconds) << 24;
            if (collections.IsDue(TimeSpan.FromSeconds(second), heapMiB << 20, allocatedBytes, starts.Count - 1)) starts.Add(second);
        }

        (starts.Count - 1).ShouldBe(expected);
        starts.Zip(starts.Skip(1)).ShouldAllBe(pair => pair.Second - pair.First < 20);
    }
}
