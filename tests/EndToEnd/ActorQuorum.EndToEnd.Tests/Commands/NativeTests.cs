using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

/// <summary>Features that a native <c>aq</c> needs special care for. They must work with either kind of build.</summary>
public sealed class NativeTests
{
    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false });

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("DOTNET_GCHeapHardLimit=0x10000000")]
    [InlineData("COMPlus_GCHeapHardLimit=10000000")]
    public async Task The_quota_follows_each_spelling_of_the_heap_limit(string variable)
    {
        await using var cluster = new RealCluster(1);
        await using var node = CliProcess.StartProgram(
            "env", variable, "dotnet", CliProcess.Library, "run", "-c", cluster.Nodes[0].ConfigFile);
        await node.WaitForOutputAsync("serving clients");
        (await s_http.GetStringAsync($"http://{cluster.Endpoints}/metrics")).ShouldContain("actorquorum_state_quota_bytes 107374182\n");
    }

    [Fact]
    public async Task A_node_starts_with_the_transport_of_Akka()
    {
        await using var cluster = new RealCluster(1, """
            akka.remote.enabled-transports = [akka.remote.dot-netty.tcp]
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, maximum-frame-size = 64MiB }

            """);
        await using var node = CliProcess.Start("run", "-c", cluster.Nodes[0].ConfigFile);
        await node.WaitForOutputAsync("serving clients");
        await CliProcess.SucceedAsync("put", "a", "1", "--endpoints", cluster.Endpoints, "--timeout", "60s");
    }
}
