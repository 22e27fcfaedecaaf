using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Runtime;
using ActorQuorum.TestKit.Searches;

namespace ActorQuorum.TestKit.Tests.Processes;

public sealed class RuntimeTests
{
    [Fact]
    public void A_missing_private_member_names_the_version() =>
        Should.Throw<NotSupportedException>(() => PrivateMembers.GetField(typeof(Task), "renamed"))
            .Message.ShouldContain($".NET {Environment.Version}, which lacks Task.renamed");

    [Fact]
    public void A_wait_without_an_event_is_interrupted_with_its_line()
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        cluster.UserHost.Blocked.MaxSeconds = 1;
        using var never = new SemaphoreSlim(0);
        cluster.StartProgram("app", async _ => never.Wait());

        Should.Throw<SimulationFailedException>(() => cluster.RunFor(TimeSpan.FromSeconds(1)))
            .Message.ShouldMatch("app blocks its thread at .*RuntimeTests.cs:line");
    }

    [Fact]
    public void Members_that_disagree_at_the_end_fail_a_search() => Should.Throw<SimulationFailedException>(() => FaultSearch.Run(
        (cluster, faults) =>
        {
            cluster.StartProgram("app", program => program.Store.PutAsync("key", "value"));
            faults.Run();
            cluster.FlipBit(cluster["n2"], "key");
        },
        new() { Faults = default, Duration = default, SettleTime = TimeSpan.FromSeconds(1) })).Message.ShouldContain("disagree about");

    [Theory]
    [InlineData(" 17\r\n", 17, 1)]
    [InlineData("5..300", 5, 296)]
    [InlineData("", 1, 30)]
    public void The_variable_chooses_the_seeds(string variable, ulong first, int count)
    {
        var options = FaultSearch.ChooseSeeds(new(), variable);

        (options.FirstSeed, options.Seeds).ShouldBe((first, count));
    }

    [Theory]
    [InlineData("9..1")]
    [InlineData("many")]
    public void A_wrong_variable_is_refused(string variable) =>
        Should.Throw<InvalidOperationException>(() => FaultSearch.ChooseSeeds(new(), variable)).Message.ShouldContain("1..300");
}
