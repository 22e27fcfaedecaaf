using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

/// <summary>A node with a separate address for administrative calls.</summary>
public sealed class AdminAddressTests
{
    [Fact]
    public async Task The_error_says_which_address_serves_a_command()
    {
        var admin = $"127.0.0.1:{FreePorts.BasePort() + 1}";
        await using var cluster = new RealCluster(1, $"actorquorum.server.admin-address = \"{admin}\"");
        await cluster.StartAsync();

        var put = await CliProcess.RunAsync("put", "k", "v", "--endpoints", $"{admin},{cluster.Endpoints}");
        put.Output.ShouldBe("OK", put.ToString());
        var debug = await CliProcess.RunAsync("debug", "n1", "-o", "simple", "--endpoints", admin);
        debug.Output.ShouldStartWith($"n1.endpoint: {admin}\n", customMessage: debug.ToString());

        var refused = await CliProcess.RunAsync("put", "k", "v", "--endpoints", admin);
        (refused.ExitCode, refused.Errors).ShouldBe(
            (1, $"aq: {admin}: actorquorum: this address serves only administrative calls and metrics. Use the client address"));
    }
}
