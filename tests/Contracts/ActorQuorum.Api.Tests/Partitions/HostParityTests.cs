using System.Collections;
using System.Reflection;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using Akka.Actor;
using Akka.Configuration.Hocon;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>A simulated host equals the production host, apart from the differences that the reference lists.</summary>
public sealed class HostParityTests
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    public static TheoryData<string> Overloads => ["name", "text", "section", "options"];

    [Fact]
    public async Task Only_the_documented_registrations_and_options_differ()
    {
        var production = Host.CreateApplicationBuilder();
        Register(production);
        using var host = production.Build();
        var expected = Describe(production.Services, host.Services);
        await host.Services.GetRequiredService<ActorSystem>().Terminate();

        IServiceCollection registrations = null!;
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var replica = cluster.StartHost("ann", builder => registrations = Register(builder));
        cluster.RunUntil(() => replica.IsCompleted, "the host has started", withinSeconds: 60);
        var actual = replica.Run(async program => Describe(registrations, program.Services));

        var differing = expected.Except(actual).Concat(actual.Except(expected)).Select(entry => entry.Name).Distinct().ToList();
        var documented = ReadDocumentedDifferences();
        differing.Where(name => !documented.Any(name.StartsWith)).ShouldBeEmpty();
        documented.Where(prefix => !differing.Exists(name => name.StartsWith(prefix, StringComparison.Ordinal))).ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(Overloads))]
    public void A_call_times_out_after_the_configured_time(string overload) => MeasureTimeout(builder =>
    {
        const string Connection = "https://quorum.test:2379;RequestTimeout=3s;User=shop;Password=secret";
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quorum", Connection)]);
        object _ = overload switch
        {
            "name" => builder.AddQuorumClient("quorum"),
            "text" => builder.Services.AddQuorumClient(Connection),
            "section" => builder.Services.AddQuorumClient(builder.Configuration.GetSection("ConnectionStrings:quorum")),
            _ => builder.Services.AddQuorumClient(QuorumClientOptions.Parse(Connection) with { AuthorityFile = "missing.pem" }),
        };
    }).ShouldBe(3, tolerance: 0.5);

    [Fact]
    public void Without_a_connection_string_a_call_times_out_after_the_default_time() =>
        MeasureTimeout(builder => builder.AddQuorumClient("quorum")).ShouldBe(10, tolerance: 0.5);

    private static double MeasureTimeout(Action<HostApplicationBuilder> register)
    {
        var cluster = new SimulatedCluster(nodes: 1, seed: 1);
        var replica = cluster.StartHost("ann", register);
        cluster.RunUntil(() => replica.IsCompleted, "the host has started");
        cluster.RunUntilLeader();
        replica.Run(program => program.Services.GetRequiredService<QuorumStore>().GetAsync("key"));
        cluster.Isolate(replica);
        var start = cluster.Now;
        Should.Throw<QuorumException>(() =>
            replica.Run(program => program.Services.GetRequiredService<QuorumStore>().GetAsync("key"), 120));
        return (cluster.Now - start).TotalSeconds;
    }

    private static IServiceCollection Register(HostApplicationBuilder builder)
    {
        builder.AddQuorumClient("127.0.0.1:1;RequestTimeout=7s;PrefersLeader=false");
        builder.Services.AddQuorumDiscovery().AddLeaderHostedService<Idle>("idle").AddHealthChecks().AddActorQuorum();
        builder.Services.Configure<HostOptions>(options => options.StartupTimeout = TimeSpan.FromMinutes(1));
        builder.Services.AddHttpClient(Options.DefaultName).AddStandardResilienceHandler();
        return builder.Services.AddAkka("shop", (akka, services) => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence());
    }

    /// <summary>Returns the names in the first column of the reference's table.</summary>
    private static List<string> ReadDocumentedDifferences() =>
    [
        .. File.ReadLines(Path.Combine(Repository.Root, "docs", "reference", "testkit.md"))
            .SkipWhile(line => line != "## Simulated hosts").SkipWhile(line => !line.StartsWith("| `", StringComparison.Ordinal))
            .TakeWhile(line => line.StartsWith('|'))
            .SelectMany(row => row.Split('|')[1].Split('`').Where((_, index) => index % 2 == 1)),
    ];

    private static List<(string Name, string Value)> Describe(IServiceCollection registrations, IServiceProvider services)
    {
        var byType = registrations.ToLookup(service => service.ServiceType);
        var configuredOptions = byType.Select(same => same.Key).Where(type => type.Name == typeof(IConfigureOptions<>).Name)
            .Select(type => type.GenericTypeArguments[0]);
        var addedClient = registrations.Single(service => service.ServiceType.Name == "ClientRegistration")
            .ImplementationInstance!;
        var options = configuredOptions
            .Select(type => services.GetRequiredService(typeof(IOptions<>).MakeGenericType(type)))
            .Select(wrapper => wrapper.GetType().GetProperty(nameof(IOptions<>.Value))!.GetValue(wrapper)!)
            .Append(addedClient.GetType().GetProperty("EffectiveOptions", Instance)!.GetValue(addedClient)!)
            .Append(services.GetRequiredService<IHostEnvironment>());
        return
        [
            .. byType.Select(same => (GetName(same.Key), string.Join(", ", same.Select(DescribeRegistration)))),
            .. options.SelectMany(value => value.GetType().GetProperties()
                .Select(property => ($"{value.GetType().Name}.{property.Name}", DescribeValue(property.GetValue(value))))),
            .. Flatten("akka", services.GetRequiredService<ActorSystem>().Settings.Config.GetValue("akka")),
        ];
    }

    /// <summary>A registration that configures options is named after them, so that the reference needs one entry for both.</summary>
    private static string GetName(Type type) => type.Name == typeof(IPostConfigureOptions<>).Name ? type.GenericTypeArguments[0].Name
        : type.Name + string.Concat(type.GenericTypeArguments.Select(argument => $" {argument.Name}"));

    private static string DescribeRegistration(ServiceDescriptor service) => service.IsKeyedService
        ? $"{service.Lifetime} {service.ServiceKey}"
        : $"{service.Lifetime} {service.ImplementationType ?? service.ImplementationInstance?.GetType()} "
            + service.ImplementationFactory?.Method.Module.Name;

    private static string DescribeValue(object? value) => value is ICollection items ? $"{items.Count} items" : $"{value}";

    private static IEnumerable<(string, string)> Flatten(string path, HoconValue value) => value.GetObject() is { } section
        ? section.Items.SelectMany(item => Flatten($"{path}.{item.Key}", item.Value))
        : [(path, $"{value}")];

    public sealed class Idle : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
