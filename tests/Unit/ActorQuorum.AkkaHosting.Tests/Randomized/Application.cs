using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A service with settings, a registration, a leader that writes events, and projections into an outside view and SQL.</summary>
internal sealed class Application(SimulatedCluster cluster, string name)
{
    public const string Projection = "view";

    public const string SqlProjection = "table";

    /// <summary>The lag that the projection may have, plus the time until a crashed process is noticed.</summary>
    private static readonly TimeSpan s_statedLag = TimeSpan.FromSeconds(5 + 15);

    public static string[] Ids { get; } = ["ann", "bob", "cy"];

    public string Name => name;

    public bool Deletes { get; init; }

    public long MaxKeptBytes { get; init; } = 1 << 20;

    public bool IsWriting { get; set; }

    public List<SimulatedProgram> Hosts { get; } = [];

    public OutsideView View { get; } = new();

    /// <summary>The read model that keeps its own offset. The finalizers of its connections free it.</summary>
    public SqlView Table { get; } = new();

    /// <summary>The version that the further projections declare.</summary>
    public int ExtrasVersion { get; set; }

    /// <summary>The host whose leader service has begun last, and that service's token.</summary>
    public (string Host, CancellationToken Token) Leader { get; private set; }

    /// <summary>How often a host has found no replica.</summary>
    public int EmptyLists { get; set; }

    /// <summary>The further projections of the hosts that start from now on. They all write to <see cref="Handled"/>.</summary>
    public Dictionary<string, ProjectionQuery> Extras { get; } = [];

    public HashSet<(string Projection, string Id)> Handled { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <summary>Whether the test fails as soon as a readiness probe of all health checks would.</summary>
    public bool MustStayReady { get; set; }

    private int Starts { get; set; }

    public static async Task<HealthReportEntry> CheckAsync(IServiceProvider services, bool isProjection) =>
        (await services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check =>
                isProjection ? check.Name.EndsWith(Projection) : !check.Tags.Contains("projection") && !check.Name.StartsWith("akka")))
        .Entries.Values.MinBy(entry => entry.Status);

    public static async Task<HealthReportEntry> CheckAsync(IServiceProvider services, string projection) =>
        (await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Name.EndsWith(projection)))
        .Entries.Values.Single();

    public static int GetDiscount(ProgramContext program) =>
        program.Services.GetRequiredService<IOptionsMonitor<Prices>>().CurrentValue.Discount;

    public static AkkaConfigurationBuilder RecordWarnings(AkkaConfigurationBuilder akka, List<string> warnings) =>
        akka.WithActors((system, _) => system.EventStream.Subscribe<Warning>(
            system.ActorOf(actor => actor.Receive<Warning>((warning, _) => warnings.Add($"{warning.Message}")))));

    public void AddHost()
    {
        var workers = 1 + cluster.Random.Next(3);
        var extras = Extras.Select(extra => (extra.Key, extra.Value, ExtrasVersion)).ToList();
        var host = cluster.StartHost($"{name}-{++Starts}", builder => Register(builder, workers, extras));
        Hosts.Add(host);
        cluster.RunUntil(() => host.IsCompleted, "the host has started", withinSeconds: 60);
    }

    public async Task<List<string>> ListReplicasAsync(ProgramContext program)
    {
        var found = await program.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync($"http://{name}", default);
        return [.. found.Endpoints.Select(next => next.EndPoint).OfType<UriEndPoint>().Select(next => next.Uri.Host)];
    }

    /// <summary>Recovers an actor, adds some events, and returns its state.</summary>
    public async Task<string> UseAsync(ProgramContext program, string id, string letters = "")
    {
        var system = program.Services.GetRequiredService<ActorSystem>();
        var actor = system.ActorOf(Props.Create<Account>(id, Deletes));
        system.Scheduler.ScheduleTellOnce(TimeSpan.FromSeconds(5), actor, PoisonPill.Instance, ActorRefs.NoSender);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), program.Time);
        return await actor.Ask<string>(letters, timeout.Token);
    }

    private void Register(HostApplicationBuilder builder, int workers, List<(string, ProjectionQuery, int)> extras)
    {
        builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/");
        builder.Services.AddOptions<Prices>().BindConfiguration("Prices").KeepLastValid();
        builder.Services.AddHealthChecks().AddActorQuorum("ready");
        builder.Services.AddQuorumDiscovery().AddQuorumRegistration(name, new() { HealthChecks = check => check.Name == "ready" });
        builder.Services.AddAkka(name, (akka, services) => extras.Aggregate(RecordWarnings(akka, Warnings), AddExtra)
            .WithQuorum(services.GetRequiredService<QuorumStore>())
            .WithQuorumPersistence(options => options.KeyPrefix = name)
            .WithQuorumProjection(
                Projection, ProjectionQuery.ByTag(Account.Tag),
                batch => View.HandleAsync(batch, services.GetRequiredService<ProgramContext>()),
                options =>
                {
                    options.Workers = workers;
                    options.MaxLag = options.MaxBackoff = TimeSpan.FromSeconds(5);
                    options.MaxKeptBytes = MaxKeptBytes;
                })
            .WithQuorumProjection(SqlProjection, ProjectionQuery.ByTag(Account.Tag), AppendAsync, options =>
            {
                Table.Configure(options);
                options.Workers = workers;
                options.MaxBackoff = TimeSpan.FromSeconds(2);
            }));
        builder.Services.AddSingleton(this).AddLeaderHostedService<Writer>($"leader-{name}").AddHostedService<Monitor>();
    }

    private static async Task AppendAsync(ProjectionBatch batch)
    {
        foreach (var next in batch.Events) await SqlView.AppendAsync(batch.DbTransaction, next.PersistenceId, (string)next.Event);
    }

    private AkkaConfigurationBuilder AddExtra(AkkaConfigurationBuilder akka, (string Name, ProjectionQuery Query, int Version) extra) =>
        akka.WithQuorumProjection(
            extra.Name, extra.Query, async batch => Handled.UnionWith(batch.Events.Select(found => (extra.Name, found.PersistenceId))),
            options =>
            {
                options.Workers = 3;
                options.Version = extra.Version;
                options.AcceptsDeletedEvents = true;
                options.OnErased = async notice => Handled.Remove((extra.Name, notice.PersistenceId));
            });

    private async Task WriteAsync(ProgramContext program, CancellationToken stop)
    {
        Leader = (program.Name, stop);
        for (; ; await Task.Delay(TimeSpan.FromMilliseconds(program.Random.Next(1500)), program.Time, stop))
        {
            if (!IsWriting) continue;
            var id = Ids[program.Random.Next(Ids.Length)];
            var writing = UseAsync(program, id, program.Random.GetString("abcdefghijklmnop", 1 + program.Random.Next(3)));
            await ((Task)writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (writing.IsCompletedSuccessfully) View.Acknowledged.Add((id, (await writing).Length, cluster.Now));
        }
    }

    private async Task MonitorAsync(ProgramContext program, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500), program.Time, stop);
            if (await ListReplicasAsync(program) is []) EmptyLists++;
            if (MustStayReady)
            {
                var probe = await program.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(stop);

                // A probe that outlasts the ordinary event can fail because of the next episode's fault.
                probe.Entries.Values.Where(entry => MustStayReady && entry.Status == HealthStatus.Unhealthy)
                    .Select(entry => entry.Description).ShouldBeEmpty($"{program.Name} must stay ready under ordinary events");
            }

            var due = cluster.Now - s_statedLag;
            if (await CheckAsync(program.Services, isProjection: true) is not { Status: HealthStatus.Healthy }) continue;
            View.Acknowledged.Where(next => next.At < due && View.Rows.GetValueOrDefault(next.Id).Number < next.Number)
                .ShouldBeEmpty("a healthy projection lacks events");
        }
    }

    internal sealed class Prices
    {
        public int Discount { get; set; }
    }

    private sealed class Writer(Application application, ProgramContext program) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => application.WriteAsync(program, stoppingToken);
    }

    private sealed class Monitor(Application application, ProgramContext program) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => application.MonitorAsync(program, stoppingToken);
    }
}
