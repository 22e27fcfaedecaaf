using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

public sealed class ComposeTests
{
    private static readonly string[] s_members = ["n1", "n2", "n3"];

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task Compose_accepts_the_file_and_publishes_only_on_loopback()
    {
        var compose = await ConfigFiles.StartTool("docker-compose", "-f", ConfigFiles.GetPath("compose.yaml"), "config", "--format", "json")
            .ShouldSucceedAsync();

        compose.Errors.ShouldBeEmpty();
        var services = JsonNode.Parse(compose.Output)!.At("services");
        s_members.SelectMany(name => services.Items($"{name}/ports")).Select(port => $"{port.Text("host_ip")}:{port.Text("published")}")
            .ShouldBe(["127.0.0.1:2391", "127.0.0.1:2392", "127.0.0.1:2393"]);
        Path.Combine(services.Text("certs/build/context"), services.Text("certs/build/dockerfile"))
            .ShouldBe(ConfigFiles.GetPath("Dockerfile"));
    }

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task The_services_form_a_cluster_and_keep_their_data_in_volumes()
    {
        await using var network = await ContainerNetwork.CreateAsync();
        var services = ConfigFiles.ReadYaml("compose.yaml").Single().At("services");
        var nodes = await UpAsync(network, services);
        await nodes[0].Execute("aq", "put", "greeting", "hello", "--timeout", "60s").ShouldSucceedAsync();
        await nodes[0].Execute("aq", "debug", "n1", "--timeout", "60s").ShouldSucceedAsync();
        await nodes[0].WaitForAsync("the guide's command succeeds", () => nodes[0].Execute("aq", "status"));

        // "down" and "up" replace the containers, and give them new addresses.
        await Task.WhenAll(nodes.Skip(1).Select(node => node.StopAsync()));
        (await CliProcess.RunAsync(nodes[0].Execute(Dockerfile.HealthCheck))).ExitCode.ShouldNotBe(0);
        await nodes[0].StopAsync();
        nodes = await UpAsync(network, services);

        // A request to a published port arrives at the container's address.
        var port = services.Text("n3/ports/0").Split(':')[^1];
        string[] request = ["-H", "Host: localhost:2393", $"{nodes[2].Address}:{port}/v3/kv/range", "-d", """{"key":"Z3JlZXRpbmc="}"""];
        (await nodes[2].WaitForAsync("a read succeeds", () => network.Curl(request))).ShouldContain("aGVsbG8=");
    }

    private static async Task<Container[]> UpAsync(ContainerNetwork network, JsonNode services)
    {
        var certs = await network.AddAsync(Describe(network, "certs", services.At("certs")));
        await certs.Start().ShouldSucceedAsync();
        List<Container> nodes = [];
        foreach (var name in s_members)
        {
            nodes.Add(await network.AddAsync(Describe(network, name, services.At(name))));
            network.Publish(nodes[^1], name);
            nodes[^1].Start();
        }

        foreach (var node in nodes) await node.WaitForAsync("the health check passes", () => node.Execute(Dockerfile.HealthCheck));
        return [.. nodes];
    }

    private static ContainerSpec Describe(ContainerNetwork network, string name, JsonNode service) =>
        Dockerfile.Describe($"container-of-{name}", service["command"] is null ? null : service.Texts("command")) with
        {
            Variables = [.. (service["environment"]?.AsObject() ?? []).Select(variable => $"{variable.Key}={variable.Value}")],
            Mounts =
            [
                .. service.Texts("volumes").Select(volume => volume.Split(':'))
                    .Select(parts => new Mount(parts.ElementAtOrDefault(2) ?? "volume", network.GetFolder(parts[0]), parts[1])),
            ],
        };
}
