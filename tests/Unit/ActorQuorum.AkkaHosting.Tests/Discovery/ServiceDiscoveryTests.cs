using System.Net;
using ActorQuorum.AkkaHosting.Tests.Harness;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;
using AkkaDiscovery = Akka.Discovery.Discovery;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

public sealed class ServiceDiscoveryTests
{
    [Fact]
    public async Task A_host_registers_its_endpoints_until_it_shuts_down()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var reader = new Client(node.Store, "read-only = on");
        var hour = TimeSpan.FromHours(1);
        await using var host = await ShopNode.StartAsync(
            node,
            akka => akka.WithQuorumDiscovery(options => (options.PortName, options.TimeToLive) = ("remote", hour)).WithQuorumDiscovery(
                new QuorumDiscoveryOptions
                {
                    ConfigPath = "web", IsDefaultPlugin = false, HostName = "shop.example", Port = 80, PortName = "http", TimeToLive = hour,
                }),
            null);
        await Eventually.ShouldBeAsync(async () => (await reader.FindAsync("shop")).Length == 2, "both endpoints are registered");

        (await reader.FindAsync("shop", "http")).ShouldBe(["shop.example:80"]);
        (await AkkaDiscovery.Get(host.System).Default.Lookup(new Lookup("shop", "remote"), Eventually.Deadline)).Addresses
            .ShouldBe([new("127.0.0.1", host.Cluster.SelfAddress.Port, IPAddress.Loopback)]);

        await CoordinatedShutdown.Get(host.System).Run(CoordinatedShutdown.ClrExitReason.Instance).InTime();
        await Eventually.ShouldBeAsync(async () => (await reader.FindAsync("shop")).Length == 0, "the endpoints are removed");
    }

    [Fact]
    public async Task An_endpoint_is_registered_again_after_its_lease_or_its_key_is_gone()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = await quorum.LeaderAsync();
        await using var client = new Client(node.Store, "service-name = carts, public-hostname = a, public-port = 1, time-to-live = 1h");
        await Eventually.ShouldBeAsync(async () => await client.FindAsync("carts") is ["a:1"], "the endpoint is registered");

        (await node.Leases.RevokeAsync((await node.Leases.ListAsync()).Single())).ShouldBeTrue();

        await Eventually.ShouldBeAsync(async () => await client.FindAsync("carts") is ["a:1"], "the endpoint is back");

        (await node.Store.DeleteAsync(StoreRange.StartingWith("akka-discovery/"))).ShouldBe(1);

        await Eventually.ShouldBeAsync(async () => await client.FindAsync("carts") is ["a:1"], "the key is back");
    }

    [Fact]
    public async Task A_lookup_skips_duplicates_invalid_values_and_other_services()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = (await quorum.LeaderAsync()).Store;
        await using var client = new Client(store, "read-only = on");
        string[] values =
        [
            """{"host":"b","port":2}""", """{"host":"a","port":1}""", """{"host":"b","port":2}""",
            "text", "null", "{}", """{"host":"c","port":0}""",
        ];
        foreach (var (index, value) in values.Index()) await store.PutAsync($"akka-discovery/shop/{9 - index}", value);
        await store.PutAsync("akka-discovery/shop%2Fcarts/1", """{"host":"d","port":4}""");

        (await client.FindAsync("shop", "any")).ShouldBe(["b:2", "a:1"]);
        (await client.FindAsync("shop/carts")).ShouldBe(["d:4"]);
        (await client.FindAsync("unknown")).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_lookup_without_a_quorum_fails()
    {
        await using var quorum = new InMemoryCluster(3);
        await using var client = new Client((await quorum.StartAsync("n1")).Store, "read-only = on");

        var error = await Should.ThrowAsync<QuorumException>(client.Discovery.Lookup("shop", TimeSpan.FromMilliseconds(50)));

        error.Message.ShouldBe("ActorQuorum did not list the service shop within 0.05 s; try again");
    }

    [Theory]
    [InlineData("public-port = 1", "set public-hostname and public-port, enable Akka.Remote, or set read-only")]
    [InlineData("public-hostname = a, public-port = 70000", "is '70000': set it to a number between 1 and 65535")]
    public async Task An_invalid_address_is_reported(string settings, string advice)
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        await using var client = new Client(quorum["n1"].Store, settings);

        Should.Throw<Exception>(() => client.Discovery).GetBaseException().ShouldBeOfType<ConfigurationException>()
            .Message.ShouldContain(advice);
    }

    /// <summary>An actor system without Akka.Remote and Akka.Hosting.</summary>
    private sealed class Client(QuorumStore store, string settings) : IAsyncDisposable
    {
        private readonly ActorSystem _system = ActorSystem.Create(
            "client",
            BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString($$"""
                akka { loglevel = OFF, stdout-loglevel = OFF }
                akka.discovery.method = actorquorum
                akka.discovery.actorquorum {
                  class = "ActorQuorum.AkkaHosting.QuorumServiceDiscovery, ActorQuorum.AkkaHosting"
                  {{settings}}
                }
                """)).And(new QuorumSetup(store)));

        public ServiceDiscovery Discovery => AkkaDiscovery.Get(_system).Default;

        public async Task<string[]> FindAsync(string service, string? portName = null) =>
            [.. (await Discovery.Lookup(new Lookup(service, portName), Eventually.Deadline)).Addresses.Select(a => $"{a.Host}:{a.Port}")];

        public async ValueTask DisposeAsync() => await _system.Terminate().InTime();
    }
}
