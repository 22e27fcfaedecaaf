using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace ActorQuorum.EndToEnd.Tests.Packages;

/// <summary>The test plays Aspire's orchestrator, which would look for a container engine.</summary>
public sealed class AspireTests
{
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_resource_describes_a_node_that_serves_at_its_connection_string(bool keepsData)
    {
        using var folder = new ScratchFolder();
        List<string?> found = [];

        // Each run gets other ports.
        for (var run = 0; run < 2; run++)
        {
            var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true, Args = [] });
            var quorum = builder.AddActorQuorum("quorum");
            if (keepsData) quorum.WithDataDirectory(folder.Path);
            var shop = builder.AddExecutable("shop", "shop", ".").WithReference(quorum).WaitFor(quorum);
            var port = FreePorts.BasePort();
            foreach (var endpoint in quorum.Resource.Annotations.OfType<EndpointAnnotation>())
                endpoint.AllocatedEndpoint = new(endpoint, "127.0.0.1", ++port, targetPortExpression: $"{port}");

            var variables = (await GetVariablesAsync(quorum.Resource)).Select(pair => $"{pair.Key}={pair.Value}");
            await using var node = CliProcess.StartProgram("env", ["-C", folder.Path, .. variables, "dotnet", CliProcess.Library, "run"]);
            await node.WaitForOutputAsync("serving clients");

            var connection = (await GetVariablesAsync(shop.Resource))["ConnectionStrings__quorum"];
            using var client = new QuorumClient(QuorumClientOptions.Parse($"{connection};RequestTimeout=60s"));
            found.Add((await client.Store.GetAsync("kept"))?.Value.ToString());
            await client.Store.PutAsync("kept", "yes");
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            var probe = new Uri($"{quorum.Resource.ClientEndpoint.Url}/readyz");
            await Poll.UntilAsync("the health check passes", async () => (await http.GetAsync(probe)).IsSuccessStatusCode);
            quorum.Resource.Annotations.OfType<HealthCheckAnnotation>().ShouldHaveSingleItem().Key.ShouldContain("/readyz");
            quorum.Resource.Command.ShouldBe("aq");
            builder.Resources.OfType<ContainerResource>().ShouldBeEmpty();
        }

        found.ShouldBe([null, keepsData ? "yes" : null]);
    }

    private static async Task<Dictionary<string, string>> GetVariablesAsync(IResource resource)
    {
        var context = new EnvironmentCallbackContext(new(DistributedApplicationOperation.Run), resource);
        foreach (var annotation in resource.Annotations.OfType<EnvironmentCallbackAnnotation>()) await annotation.Callback(context);
        Dictionary<string, string> variables = [];
        foreach (var (name, value) in context.EnvironmentVariables)
            variables[name] = value is IValueProvider provider ? await provider.GetValueAsync() ?? "" : $"{value}";
        return variables;
    }
}
