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
        await Eventually.GetAsync("k is written", async () => await Cluster.Nodes[0].PutAsync("k", "v"), Cluster.Describe);
        await Eventually.HoldsAsync(
            "n1 has applied k", async () => await Cluster.Nodes[0].GetAsync("k", serializable: true) == "v", Cluster.Describe);
        await Cluster.Nodes[1].KillAsync();
        await Cluster.Nodes[2].KillAsync();
        await Eventually.HoldsAsync(
            "n1 has no leader", async () => await Cluster.Nodes[0].StatusAsync() is { Leader: 0 }, Cluster.Describe);
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task Commands_that_need_a_quorum_exit_with_code_3()
    {
        (await CliAsync("put", "k", "v")).ShouldBe((3, true));
        (await CliAsync("get", "k")).ShouldBe((3, true));
        (await CliAsync("status")).ShouldBe((3, false));
        (await CliAsync("get", "k", "--serializable")).ShouldBe((0, false));
        (await CliAsync("members")).ShouldBe((0, false));
    }

    [Fact]
    public async Task Commands_exit_with_code_3_when_no_node_is_running()
    {
        await Cluster.Nodes[0].KillAsync();

        (await CliAsync("put", "k", "v")).ShouldBe((3, true));
        (await CliAsync("members")).ShouldBe((3, true));
        (await CliAsync("status")).ShouldBe((3, false));
    }

    private async Task<(int ExitCode, bool SaysNoQuorum)> CliAsync(params IEnumerable<string> arguments)
    {
        var result = await CliProcess.RunAsync([.. arguments, "--endpoints", Cluster.Endpoints, "--timeout", "20s"]);
        return (result.ExitCode, result.Errors.StartsWith("aq: no quorum: ", StringComparison.Ordinal));
    }
}
