using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.Tests.Cluster;

[Trait("Kind", "gate")]
public sealed class SlowLeaderTests
{
    [Theory]
    [InlineData(3, 150)]
    [InlineData(3, 250)]
    [InlineData(3, 600)]
    [InlineData(5, 250)]
    [InlineData(5, 2000)]
    public void A_leader_with_a_slow_disk_hands_over_once_and_says_why(int members, int milliseconds)
    {
        var fixture = Start([.. Enumerable.Repeat(1, members)]);
        var slow = fixture.Cluster.Leader!;
        var client = fixture.Cluster.Nodes.First(node => node != slow).Name;
        slow.DiskLatency = Latency(milliseconds);

        fixture.RunWithWrites(client, seconds: 6);
        var later = fixture.RunWithWrites(client, seconds: 10);

        fixture.NewLeaders.ShouldHaveSingleItem().ShouldNotBe(slow.Name);
        later.ShouldAllBe(write => write.IsEnded && write.Error == null);
        fixture.Log.Warnings.ShouldContain(line => line.Contains($"The disk of {slow.Name}", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(3, 250)]
    [InlineData(3, 600)]
    [InlineData(2, 250)]
    public void Nothing_changes_if_every_quorum_is_slow(int slowMembers, int milliseconds)
    {
        var fixture = Start(1, 1, 1);
        var leader = fixture.Cluster.Leader!;
        foreach (var node in fixture.Cluster.Nodes.OrderBy(node => node != leader).Take(slowMembers))
            node.DiskLatency = Latency(milliseconds) with { Min = TimeSpan.Zero };

        fixture.RunWithWrites(leader.Name, seconds: 60);

        fixture.NewLeaders.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_preferred_member_returns_only_once_its_disk_is_fast()
    {
        var fixture = Start(5, 1, 1);
        fixture.RunUntilLeads("n1", 10);
        fixture.Forget();
        fixture["n1"].DiskLatency = Latency(120);

        fixture.RunWithWrites("n2", seconds: 90);
        fixture.NewLeaders.ShouldHaveSingleItem().ShouldNotBe("n1");
        Problems(fixture["n1"]).ShouldBe([ProblemKind.Withdrawn, ProblemKind.SlowDisk, ProblemKind.NoSpareVoter]);

        fixture["n1"].DiskLatency = DiskLatency.Fast;
        fixture.RunWithWrites("n2", seconds: 30);
        fixture.Cluster.Leader!.Name.ShouldBe("n1");
        Problems(fixture["n1"]).ShouldBeEmpty();
    }

    [Fact]
    public void A_slow_member_is_passed_over_when_a_later_leader_ends()
    {
        var fixture = Start(1, 1, 1, 1, 1);
        var slow = fixture.Cluster.Leader!;
        slow.DiskLatency = Latency(120);
        fixture.RunWithWrites(slow.Name, seconds: 8);

        for (var round = 0; round < 12; round++)
        {
            fixture.Run(2);
            if (round % 2 == 0) fixture.Cluster.HandOver(fixture.Cluster.Leader!);
            else fixture.Cluster.Pause(fixture.Cluster.Leader!, TimeSpan.FromSeconds(1));
        }

        fixture.NewLeaders.Count.ShouldBeGreaterThan(10);
        fixture.NewLeaders.ShouldNotContain(slow.Name);
    }

    private static PriorityCluster Start(params int[] priorities)
    {
        var fixture = PriorityCluster.Start(priorities);
        fixture.Cluster.RunUntilLeader();
        fixture.Run(2);
        fixture.Forget();
        return fixture;
    }

    /// <summary>The write and the flush each take this long.</summary>
    private static DiskLatency Latency(int milliseconds) =>
        new(TimeSpan.FromMilliseconds(milliseconds), TimeSpan.FromMilliseconds(milliseconds + 1));

    private static IEnumerable<ProblemKind> Problems(SimulatedNode node) =>
        node.Actors!.Replica.Problems.All.Select(problem => problem.Kind);
}
