using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Locks;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class TestHostTests
{
    [Theory]
    [InlineData("builder")]
    [InlineData("services")]
    [InlineData("node")]
    [InlineData("without sources")]
    [InlineData("section")]
    public async Task All_features_use_the_node_in_memory(string way)
    {
        using var configured = new TcpListener(IPAddress.Loopback, 0);
        configured.Start();
        await using var root = new WebApplicationFactory<TestHostTests>();
        var factory = root.WithWebHostBuilder(host => Configure(host, way, $"{configured.LocalEndpoint}").UseInMemoryQuorum());
        using var http = factory.CreateClient();
        var store = factory.Services.GetRequiredService<QuorumStore>();

        await store.PutAsync("settings/Discount", "20");
        await factory.Services.GetRequiredService<QuorumLocks>().AcquireAsync("job");

        await Eventually.ShouldBeAsync(async () => await http.GetStringAsync(http.BaseAddress) == "20", "the setting arrives");
        (await store.RangeAsync(StoreRange.All)).Entries.Select(entry => $"{entry.Key}".Split('/')[0]).Distinct()
            .ShouldBe(["data-protection", "job", "settings"]);
        configured.Pending().ShouldBeFalse();
    }

    [Fact]
    public async Task A_test_can_fill_the_node_first_and_keeps_it()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await node.Store.PutAsync("settings/Discount", "5");

        await using (var root = new WebApplicationFactory<TestHostTests>())
        {
            using var http = root.WithWebHostBuilder(host => Configure(host, "builder", "missing").UseInMemoryQuorum(node)).CreateClient();
            (await http.GetStringAsync(http.BaseAddress)).ShouldBe("5");
        }

        (await node.Store.GetAsync("settings/Discount")).ShouldNotBeNull();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_connection_string_from_the_tests_configuration_replaces_the_programs()
    {
        await using var configured = await ServedNode.StartAsync();
        await using var served = await ServedNode.StartAsync();
        await configured.Store.PutAsync("settings/Discount", "1");
        await served.Store.PutAsync("settings/Discount", "5");
        await using var root = new WebApplicationFactory<TestHostTests>();
        var factory = root.WithWebHostBuilder(host => Configure(host, "builder", "quorum")
            .UseSetting("ConnectionStrings:quorum", configured.Connection)
            .ConfigureAppConfiguration(sources => sources.AddInMemoryCollection([new("ConnectionStrings:quorum", served.Connection)])));
        using var http = factory.CreateClient();

        (await http.GetStringAsync(http.BaseAddress)).ShouldBe("5");
        $"{(await factory.Services.GetRequiredService<QuorumStore>().GetAsync("settings/Discount"))!.Value}".ShouldBe("5");
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Under_a_tool_the_program_never_goes_on_without_its_required_settings(bool hasOtherCluster)
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Discount", "5");
        await using var root = new WebApplicationFactory<TestHostTests>();
        var name = hasOtherCluster ? "ConnectionStrings:quorum" : "Unused";
        var factory = root.WithWebHostBuilder(host => Configure(host, "impatient", "quorum")
            .UseSetting("ConnectionStrings:quorum", $"{Loopback.FreeAddress()};RequestTimeout=1s")
            .ConfigureAppConfiguration(sources => sources.AddInMemoryCollection([new(name, served.Connection)])));

        if (hasOtherCluster) factory.Services.GetRequiredService<IConfiguration>()["Discount"].ShouldBe("5");
        else Should.Throw<QuorumException>(() => factory.Services);
    }

    internal static void RunService(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.Logging.ClearProviders();
        var way = builder.Configuration["way"];
        var address = builder.Configuration["cluster"]!;
        if (way == "without sources") builder.Configuration.Sources.Clear();
        if (way == "section")
        {
            builder.Configuration["Quorum"] = $"https://{address};AuthorityFile=only-in-production.crt";
            builder.Services.AddQuorumClient(builder.Configuration.GetSection("Quorum"));
        }

        if (way is "builder" or "without sources" or "impatient") builder.AddQuorumClient(address);
        if (way == "services") builder.Services.AddQuorumClient(address);
        if (way == "node") builder.Services.AddActorQuorum(NodeOptions.Local() with { JoinAddresses = [address] }).AddActorQuorumServer();
        builder.AddQuorumConfiguration("settings/", patience: way == "impatient" ? default : Eventually.Deadline);
        if (way == "impatient" && builder.Configuration["Discount"] is null) throw new InvalidDataException("a setting is missing");
        builder.Services.AddQuorumLocks().AddQuorumRegistration("shop").AddQuorumDiscovery();
        builder.Services.AddDataProtection().PersistKeysToQuorum();
        var app = builder.Build();
        if (app.Configuration["Discount"] == "1") throw new InvalidDataException("the built host has the replaced cluster's setting");
        app.MapGet("/", () => app.Configuration["Discount"] ?? "");
        app.Run();
    }

    private static IWebHostBuilder Configure(IWebHostBuilder host, string way, string cluster) => host
        .UseSetting("way", way).UseSetting("cluster", cluster).UseSetting("hostBuilder:reloadConfigOnChange", "false")
        .UseContentRoot(AppContext.BaseDirectory);
}
