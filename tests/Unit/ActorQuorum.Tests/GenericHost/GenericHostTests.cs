using System.Net;
using System.Net.Sockets;
using ActorQuorum.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Tests.GenericHost;

public sealed class GenericHostTests
{
    [Fact]
    public async Task A_node_starts_and_stops_with_its_host()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(Settings("memory", Loopback.FreeAddress()));
        builder.Services.AddActorQuorum(builder.Configuration, quorum => quorum.AddProcessor("echo", (_, payload) => payload));
        builder.Services.AddHostedService<Worker>();
        using var host = builder.Build();

        await host.StartAsync().InTime();

        var node = host.Services.GetRequiredService<QuorumNode>();
        host.Services.GetRequiredService<IQuorumNode>().ShouldBeSameAs(node);
        var worker = host.Services.GetServices<IHostedService>().OfType<Worker>().Single();
        (await worker.Answer.Task.InTime()).ToString().ShouldBe("from the worker");
        await host.StopAsync().InTime();
        node.Completion.Status.ShouldBe(TaskStatus.RanToCompletion);
    }

    [Fact]
    public void A_container_that_is_disposed_synchronously_stops_its_node_too()
    {
        var services = new ServiceCollection();
        services.AddActorQuorum(Configuration(Settings("memory", Loopback.FreeAddress())));
        QuorumNode node;
        using (var provider = services.BuildServiceProvider()) node = provider.GetRequiredService<QuorumNode>();
        node.Completion.Status.ShouldBe(TaskStatus.RanToCompletion);
    }

    [Fact]
    public void A_second_node_in_the_same_host_is_refused()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(Settings("memory"));
        builder.Services.AddActorQuorum(builder.Configuration);
        Should.Throw<InvalidOperationException>(() => builder.Services.AddActorQuorum(builder.Configuration))
            .Message.ShouldContain("already called");
    }

    [Fact]
    public void Missing_settings_get_the_defaults_of_reference_conf()
    {
        var options = NodeOptionsReader.Read(Configuration([
            .. Settings("memory"), new("ActorQuorum:Election:Timeout", "450ms"), new("actorquorum:limits:pending-requests", "17"),
        ]));

        (options.Name, options.ClusterName, options.DataDirectory).ShouldBe(("n1", "hosted", "data/n1"));
        options.Storage.ShouldBe(StorageKind.Memory);
        options.Members.ShouldHaveSingleItem().ShouldBe(new("n1", "127.0.0.1:7101", "127.0.0.1:2391"));
        (options.Election.Timeout, options.Limits.PendingRequests).ShouldBe((TimeSpan.FromMilliseconds(450), 17));
    }

    [Fact]
    public void The_configuration_can_be_the_section_itself_or_a_HOCON_file()
    {
        var all = Configuration(Settings("disk"));
        NodeOptionsReader.Read(all.GetSection("actorquorum")).Name.ShouldBe("n1");

        var file = Path.Combine(Repository.Root, "config", "cluster.conf");
        var configuration = new ConfigurationBuilder()
            .AddHoconFile(file)
            .AddInMemoryCollection([new("actorquorum:node:name", "n2")])
            .Build();
        var options = NodeOptionsReader.Read(configuration);
        options.ShouldBeEquivalentTo(NodeOptionsReader.Load(file, "n2"));
    }

    [Theory]
    [InlineData(
        "actorquorum:election:heartbeet",
        "50ms",
        "configuration actorquorum:election:heartbeet: unknown key 'election.heartbeet'; did you mean 'election.heartbeat'?")]
    [InlineData(
        "actorquorum:limits:request-size",
        "huge",
        "configuration actorquorum:limits:request-size: limits.request-size must be a size")]
    [InlineData("actorquorum:node:name", "n9", "configuration actorquorum:node:name: node.name is 'n9', but the members are n1")]
    public void An_error_names_the_invalid_setting(string key, string value, string message) => Should.Throw<ConfigurationException>(
        () => NodeOptionsReader.Read(Configuration([.. Settings("memory").Where(setting => setting.Key != key), new(key, value)])))
        .Message.ShouldStartWith(message);

    [Fact]
    public void A_missing_section_is_an_error() => Should.Throw<ConfigurationException>(
        () => new ServiceCollection().AddActorQuorum(Configuration([new("other", "x")]))).Message.ShouldBe(
        "configuration: the section 'actorquorum' is missing: write the node's settings there, as in a configuration file. "
        + "For development, call AddActorQuorum(NodeOptions.Local()), which needs no configuration.");

    [Fact]
    public async Task A_host_does_not_start_when_its_node_cannot_start()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddActorQuorum(Configuration(Settings("memory", listener.LocalEndpoint.ToString()!)));
        using var host = builder.Build();
        (await Should.ThrowAsync<IOException>(() => host.StartAsync())).Message.ShouldContain("the address is in use");
    }

    private static IConfigurationRoot Configuration(IEnumerable<KeyValuePair<string, string?>> settings) =>
        new ConfigurationBuilder().AddInMemoryCollection(settings).Build();

    internal static KeyValuePair<string, string?>[] Settings(string storage, string peer = "127.0.0.1:7101") =>
    [
        new("actorquorum:node:name", "n1"),
        new("actorquorum:storage:kind", storage),
        new("actorquorum:cluster:id", "hosted"),
        new("actorquorum:cluster:members:n1:peer", peer),
        new("actorquorum:cluster:members:n1:client", "127.0.0.1:2391"),
    ];

    private sealed class Worker(QuorumNode node) : BackgroundService
    {
        public TaskCompletionSource<Bytes> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await foreach (var role in node.RoleChanges(stoppingToken))
            {
                if (role.Role != Role.Leader) continue;
                Answer.TrySetResult(await node.EnqueueAsync("echo", "from the worker", stoppingToken));
                return;
            }
        }
    }
}
