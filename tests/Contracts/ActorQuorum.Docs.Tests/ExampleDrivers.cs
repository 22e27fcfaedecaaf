using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Supplies the Program.cs for an example that shows only a class, so that a search can run that class.</summary>
internal static partial class ExampleDrivers
{
    private const string Usings = """
        using ActorQuorum.AkkaHosting; using ActorQuorum.Client; using ActorQuorum.Stores;
        using Akka.Actor; using Akka.Hosting; using Akka.Persistence; using Akka.Persistence.Journal; using Akka.Persistence.Query;
        using Akka.Streams; using Microsoft.Extensions.DependencyInjection; using Microsoft.Extensions.Hosting;
        using Microsoft.Extensions.Diagnostics.HealthChecks;
        """;

    /// <summary>An actor that persists the event that it is given, unless it has done so before a restart.</summary>
    private const string Writer = """
        sealed class Writer : ReceivePersistentActor
        {
            public Writer(object evt)
            {
                RecoverAny(_ => { });
                Command<int>(_ => { if (LastSequenceNr == 0) Persist(evt, _ => { }); });
                Self.Tell(0);
            }

            public override string PersistenceId => "writer";
        }
        """;

    private const string WriteDeposit = """system.ActorOf(Props.Create(() => new Writer(new Tagged(100, new[] { "deposits" }))));""";

    private const string GetSystem = "var system = host.Services.GetRequiredService<ActorSystem>();";

    /// <summary>The drivers by the name of the example's class, or by the file that it is copied from.</summary>
    private static readonly Dictionary<string, string> s_drivers = new()
    {
        ["HealthSetup"] = InHost(
            "builder.Services.AddClusterCheck();",
            "await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();"),
        ["HealthyRegistration"] = InHost("builder.Services.AddShop();"),
        ["GrpcRegistration"] = InHost("builder.Services.AddShop();"),
        ["SettingsSetup"] = InHost("builder.AddOptionalSettings();"),
        ["Shop"] = WithActors("Shop.Configure(akka);", "system.ActorOf(Props.Create(() => new Writer(new Ordered(100))));"),
        ["Projections"] = WithActors("Projections.Add(akka.WithQuorumPersistence(), _ => Task.CompletedTask);", WriteDeposit),
        ["Balances"] = WithActors("Balances.Add(akka.WithQuorumPersistence(), _ => Task.CompletedTask);", WriteDeposit),
        ["Bank"] = $"""
            var system = Bank.Start(new QuorumClient("127.0.0.1:2391"));
            {WriteDeposit}
            await Task.Yield();
            {Writer}
            """,
        ["Reader"] = WithActors("akka.WithQuorumPersistence();", $$"""
            {{WriteDeposit}}
            var model = new ReadModel();
            await await Task.WhenAny(Reader.RunAsync(system, model), Task.Delay(TimeSpan.FromMinutes(1), TimeProvider.System));

            sealed class ReadModel : IReadModel
            {
                private string? _offset;
                public Task<string?> LoadOffsetAsync() => Task.FromResult(_offset);
                public Task SaveAsync(object evt, string offset) => Task.FromResult(_offset = offset);
            }
            """),
        ["samples/JobQueue/WorkQueue.cs"] = """
            var store = new QuorumClient("127.0.0.1:2391").Store;
            var queue = new WorkQueue<int, int>(store, store.AsJson<int>(), store.AsJson<int>(), TimeProvider.System);
            await queue.EnqueueAsync("a", 1);
            using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(20), TimeProvider.System);
            await queue.WorkAsync((job, _) => Task.FromResult(job), stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            """,
        ["Tolerant"] = WithActors("akka.WithQuorumPersistence();", $$"""
            {{WriteDeposit}}
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
            await Tolerant.Wrap(system.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier))
                .CurrentEventsByTag("deposits", Offset.NoOffset()).RunForeach(_ => { }, system.Materializer());
            """),
    };

    /// <summary>Returns the driver, or null if the example has none. A service's driver is the registration in its comment.</summary>
    public static string? Find(ManualExample example)
    {
        var code = example.Block.Text;
        var driver = Registration().Match(code) is { Success: true } registration
            ? InHost($"builder.Services.{registration.Groups["call"].Value};")
            : s_drivers.GetValueOrDefault(StaticClass().Match(code).Groups["name"].Value)
                ?? s_drivers.GetValueOrDefault(example.Block.Source);
        return driver is null ? null : $"{Usings}\n{driver}";
    }

    private static string InHost(string registrations, string afterStart = "") => $$"""
        var builder = Host.CreateApplicationBuilder(args);
        builder.AddQuorumClient("quorum");
        {{registrations}}
        var host = builder.Build();
        await host.StartAsync();
        await using var running = new Running();
        {{afterStart}}

        // Keeps the host running for longer than the faults last.
        sealed class Running : IAsyncDisposable
        {
            public async ValueTask DisposeAsync() => await Task.Delay(TimeSpan.FromSeconds(20));
        }
        """;

    private static string WithActors(string configuration, string afterStart) => InHost(
        $$"""
        builder.Services.AddAkka("bank", (akka, services) =>
        {
            akka.WithQuorum(services.GetRequiredService<QuorumStore>());
            {{configuration}}
        });
        """,
        $"{GetSystem}\n{afterStart}\n{Writer}");

    [GeneratedRegex(@"// Register it with services\.(?<call>.+?\))(, and .+)?\.\n")]
    private static partial Regex Registration();

    [GeneratedRegex(@"static class (?<name>\w+)")]
    private static partial Regex StaticClass();
}
