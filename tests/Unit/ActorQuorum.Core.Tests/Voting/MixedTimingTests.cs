using ActorQuorum.Core.Tests.Voting.Harness;

namespace ActorQuorum.Core.Tests.Voting;

public sealed class MixedTimingTests
{
    [Fact]
    public void Followers_wait_for_a_master_with_longer_times()
    {
        var cluster = new VotingCoreCluster();
        var master = cluster.Start(
            "A", configure: options => options with { StopAfter = options.StopAfter * 5, LostAfter = options.LostAfter * 5 });
        cluster.RunFor(0.1);
        cluster.Start("B", 8081);
        cluster.Start("C", 8082);
        cluster.RunUntil(() => cluster.AgreesOn("A", 3), 20, "three agree");
        cluster.RunFor(1);

        cluster.Cut(["A"], ["B", "C"]);
        cluster.RunUntil(() => cluster.Masters.Any(node => node != master), 20, "another node takes over");

        master.IsActing.ShouldBeFalse();
    }
}
