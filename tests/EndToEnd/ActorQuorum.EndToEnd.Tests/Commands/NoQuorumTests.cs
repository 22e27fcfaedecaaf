using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

/// <summary>Only one of three nodes is running.</summary>
[Trait("Row", "RN-3")]
public sealed class NoQuorumTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(3, "actorquorum.limits.request-timeout = 1s");

    public async Task InitializeAsync()
    {
        await Cluster.StartAsync();
        await Poll.GetAsync("k is written", async () => await Cluster.Nodes[0].PutAsync("k", "v"), Cluster.Describe);
        await Poll.UntilAsync(
            "n1 has applied k", async () => await Cluster.Nodes[0].GetAsync("k", serializable: true) == "v", Cluster.Describe);
        await Cluster.Nodes[1].KillAsync();
        await Cluster.Nodes[2].KillAsync();
        await Poll.UntilAsync(
            "n1 has no leader", async () => await Cluster.Nodes[0].StatusAsync() is { Leader: 0 }, Cluster.Describe);
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task Commands_that_need_a_quorum_or_a_node_exit_with_code_3_and_name_the_cause()
    {
        (await Task.WhenAll(CliAsync("put k v --timeout 8s"), CliAsync("get k --timeout 8s"))).ShouldAllBe(r => r == "3 no quorum");
        (await CliAsync("status")).ShouldBe("3");
        (await CliAsync("get k --serializable")).ShouldBe("0");
        (await CliAsync("members")).ShouldBe("0");

        await Cluster.Nodes[0].KillAsync();
        (await CliAsync("put k v --timeout 500ms")).ShouldBe("3 cannot connect");
        (await CliAsync("members --timeout 500ms")).ShouldBe("3 cannot connect");
        (await CliAsync("status")).ShouldBe("3");
    }

    private async Task<string> CliAsync(string command)
    {
        var result = await CliProcess.RunAsync([.. command.Split(' '), "--endpoints", Cluster.Endpoints]);
        return result.Errors.Split(": ") is ["aq", "no quorum" or "cannot connect", ..] parts
            ? $"{result.ExitCode} {parts[1]}"
            : $"{result.ExitCode}";
    }
}
