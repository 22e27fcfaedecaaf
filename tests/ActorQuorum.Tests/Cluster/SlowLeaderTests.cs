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
        var rig = Start([.. Enumerable.Repeat(1, members)]);
        var slow = rig.Cluster.Leader!;
        var client = rig.Cluster.Nodes.First(node => node != slow).Name;
        slow.DiskLatency = Latency(milliseconds);

        rig.RunWithWrites(client, seconds: 6);
        var later = rig.RunWithWrites(client, seconds: 10);

        rig.NewLeaders.ShouldHaveSingleItem().ShouldNotBe(slow.Name);
        later.ShouldAllBe(write => write.IsEnded && write.Error == null);
        rig.Log.Warnings.ShouldContain(line => line.Contains($"The disk of {slow.Name}", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Length", "long")]
    [InlineData(3, 250)]
    [InlineData(3, 600)]
    [InlineData(2, 250)]
    public void Nothing_changes_if_every_quorum_is_slow(int slowMembers, int milliseconds)
    {
        var rig = Start(1, 1, 1);
        var leader = rig.Cluster.Leader!;
        foreach (var node in rig.Cluster.Nodes.OrderBy(node => node != leader).Take(slowMembers))
            node.DiskLatency = Latency(milliseconds) with { Min = TimeSpan.Zero };

        rig.RunWithWrites(leader.Name, seconds: 60);

        rig.NewLeaders.ShouldBeEmpty();
    }

    [Fact]
    [Trait("Length", "medium")]
    public void The_preferred_member_returns_only_once_its_disk_is_fast()
    {
        var rig = Start(5, 1, 1);
        rig.RunUntilLeads("n1", 10);
        rig.Forget();
        rig["n1"].DiskLatency = Latency(120);

        rig.RunWithWrites("n2", seconds: 90);
        rig.NewLeaders.ShouldHaveSingleItem().ShouldNotBe("n1");
        Problems(rig["n1"]).ShouldBe([ProblemKind.Withdrawn, ProblemKind.SlowDisk, ProblemKind.NoSpareVoter]);

        rig["n1"].DiskLatency = DiskLatency.Fast;
        rig.RunWithWrites("n2", seconds: 30);
        rig.Cluster.Leader!.Name.ShouldBe("n1");
        Problems(rig["n1"]).ShouldBeEmpty();
    }

    [Fact]
    public void A_slow_member_is_passed_over_when_a_later_leader_ends()
    {
        var rig = Start(1, 1, 1, 1, 1);
        var slow = rig.Cluster.Leader!;
        slow.DiskLatency = Latency(120);
        rig.RunWithWrites(slow.Name, seconds: 8);

        for (var round = 0; round < 12; round++)
        {
            rig.Run(2);
            if (round % 2 == 0) rig.Cluster.HandOver(rig.Cluster.Leader!);
            else rig.Cluster.Pause(rig.Cluster.Leader!, TimeSpan.FromSeconds(1));
        }

        rig.NewLeaders.Count.ShouldBeGreaterThan(10);
        rig.NewLeaders.ShouldNotContain(slow.Name);
    }

    private static PriorityCluster Start(params int[] priorities)
    {
        var rig = PriorityCluster.Start(priorities);
        rig.Cluster.RunUntilLeader();
        rig.Run(2);
        rig.Forget();
        return rig;
    }

    /// <summary>The write and the flush each take this long.</summary>
    private static DiskLatency Latency(int milliseconds) =>
        new(TimeSpan.FromMilliseconds(milliseconds), TimeSpan.FromMilliseconds(milliseconds + 1));

    private static IEnumerable<ProblemKind> Problems(SimulatedNode node) => node.Actors!.View.Problems.All.Select(problem => problem.Kind);
}
