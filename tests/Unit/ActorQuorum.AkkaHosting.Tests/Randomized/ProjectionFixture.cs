using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using Akka.Hosting;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A cluster in virtual time, with a host that runs one projection and has opted in to the status Unhealthy.</summary>
public abstract class ProjectionFixture
{
    private protected const string Name = "view";

    private int _starts;

    private protected static PersistenceKeys Keys { get; } = new(PersistenceKeys.DefaultPrefix);

    private protected List<int> Batches { get; } = [];

    private protected List<string> Warnings { get; } = [];

    private protected SimulatedCluster Cluster { get; private set; } = null!;

    private protected SimulatedProgram Host { get; private set; } = null!;

    private protected static async Task AppendAsync(ProjectionBatch batch) => batch.Transaction.Put(
        "seen", $"{(await batch.Store.GetAsync("seen"))?.Value}{string.Concat(batch.Events.Select(found => found.SequenceNr))}");

    private protected static RecordWrite Record(
        string id, int first, int count, long ticks = long.MaxValue, int size = 1, string writer = "w", string? tag = null)
    {
        const int Bytes = 4;
        var write = new RecordWrite(id, first - 1, default);
        var data = new byte[size];
        string[] tags = tag is null ? [] : [tag];
        var events = Enumerable.Range(first, count).Select(next => new StoredEvent(next, ticks, writer, "", tags, new(Bytes, "", data)));
        write.Add([.. events], 0);
        return write;
    }

    private protected static JournalRouter Route(ProgramContext program) =>
        new(new(new Dictionary<string, QuorumStore> { ["first"] = program.Store }, _ => program.Store), Keys);

    private protected static ProjectionAdmin Admin(ProgramContext program) => new(Route(program));

    private protected void Run(Action test, int level = FeatureLevel.Current) =>
        Run(seed => new(CommandSet.Current with { SupportedLevel = level }, nodes: 1, seed), test);

    private protected void Run(Func<ulong, SimulatedCluster> start, Action test) => SimulatedCluster.Replay(
        seed: 1, start, cluster =>
        {
            Cluster = cluster;
            cluster.RunUntilConverged();
            test();
        });

    private protected void Start(
        Func<ProjectionBatch, Task> handle, int batchSize = 32, string? tag = null,
        Action<QuorumProjectionOptions, QuorumStore>? set = null)
    {
        Host = Cluster.StartHost($"h{++_starts}", builder => builder.Services.AddAkka("a", (akka, own) => Application
            .RecordWarnings(akka, Warnings)
            .WithQuorum(own.GetRequiredService<QuorumStore>())
            .WithQuorumPersistence()
            .WithQuorumProjection(Name, tag is null ? ProjectionQuery.AllEvents : ProjectionQuery.ByTag(tag), CountAsync, options =>
            {
                options.BatchSize = batchSize;
                options.MaxKeptBytes = 1000;
                options.MaxBackoff = TimeSpan.FromSeconds(1);
                set?.Invoke(options, own.GetRequiredService<QuorumStore>());
            }))
            .PostConfigure<HealthCheckServiceOptions>(options => options.Registrations.Single().FailureStatus = HealthStatus.Unhealthy)
            .AddHealthChecks());
        Cluster.RunFor(TimeSpan.FromSeconds(8));

        Task CountAsync(ProjectionBatch batch)
        {
            Batches.Add(batch.Events.Count);
            return handle(batch);
        }
    }

    private protected void StartTwo(Func<ProjectionBatch, Task> handle, StartupTask afterEach)
    {
        var host = Cluster.StartHost("two", builder => builder.Services.AddAkka("a", (akka, services) => Application
            .RecordWarnings(akka, Warnings).WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence()
            .WithQuorumProjection("p", ProjectionQuery.AllEvents, handle).AddStartup(afterEach)
            .WithQuorumProjection("q", ProjectionQuery.AllEvents, handle).AddStartup(afterEach)));
        Cluster.RunUntil(() => host.IsCompleted, "the host has started", withinSeconds: 15);
    }

    private protected static async Task<ProjectionRegistration> ReadAsync(ProjectionAdmin admin) =>
        (await admin.ReadAsync(Name, default))[0];

    private protected ErasedId Erase(string id, bool isRepair = false) => Cluster.Run(program =>
        new IdEraser(Route(program), id) { RequireExportedAsync = isRepair ? () => Task.CompletedTask : null }
            .EraseAsync(waitsForFiles: false, default));

    /// <summary>Erases a persistence ID for a repair, and returns its export.</summary>
    private protected List<ExportItem> BeginRepair(string id)
    {
        var file = Cluster.Run(program =>
            Operator.ListAsync(new JournalExport(Route(program), new(Route(program), 1024, _ => Route(program))).ReadIdAsync(id, default)));
        Erase(id, isRepair: true);
        return file;
    }

    private protected JournalImport Import(IEnumerable<ExportItem> file, ProjectionsOnImport choice = ProjectionsOnImport.Reject) =>
        Cluster.Run(async program =>
        {
            var import = new JournalImport(Route(program), new(Route(program), 1024, _ => Route(program)), () => file) { Choice = choice };
            await import.RunAsync(default);
            return import;
        });

    private protected void Wait(double seconds) => Cluster.RunFor(TimeSpan.FromSeconds(seconds));

    private protected void StopHost()
    {
        Cluster.Stop(Host);
        Cluster.RunUntil(() => !Host.IsRunning, "the host has stopped");
    }

    /// <summary>Restarts the node from a copy of its files, which is an older one if <paramref name="beforeRestore"/> writes.</summary>
    private protected void StartFromCopy(Action? beforeRestore = null)
    {
        var node = Cluster.Nodes[0];
        var copy = node.CopyDirectory();
        beforeRestore?.Invoke();
        Cluster.Invariants.AllowForks();
        Cluster.Crash(node);
        Cluster.RestoreCopy(node, copy);
        node.HasCopiedFiles = true;
        Cluster.Restart(node);
        Wait(15);
    }

    private protected void Operate(Func<ProjectionAdmin, Task> command)
    {
        Cluster.Run(program => command(Admin(program)));
        Cluster.RunFor(TimeSpan.FromSeconds(6));
    }

    private protected void Write(params RecordWrite[] records) =>
        Cluster.Run(program => Task.WhenAll(records.Select(new MultiClusterWriter(Route(program)).WriteAsync)));

    private protected void Delete(int to) =>
        Cluster.Run(program => new IdDeleter(Route(program), "a", null).DeleteAsync(to, null, default));

    private protected string? Read(string key) => Cluster.Run(program => program.Store.GetAsync(key))?.Value.ToString();

    private protected long Count(char letter) =>
        Cluster.Run(program => program.Store.RangeAsync(StoreRange.StartingWith(Keys.Key(letter).Memory))).Count;

    private protected void ShouldBe(HealthStatus status, string pattern = "")
    {
        var report = Host.Run(program => Application.CheckAsync(program.Services, isProjection: true));
        report.Status.ShouldBe(status, report.Description);
        report.Description!.ShouldMatch(pattern);
    }

    /// <summary>Responds to reads with the ID of another cluster.</summary>
    private protected sealed class OtherCluster(IStoreGateway inner) : IStoreGateway
    {
        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            inner.ProposeAsync(command, cancellationToken);

        public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            var result = await inner.QueryAsync(query, consistency, cancellationToken);
            if (query.Kind != CommandKind.Range) return result;
            byte[] merged = [.. result.Payload.Span, .. new RangeResponse { Header = new() { ClusterId = 7 } }.ToByteArray()];
            return result with { Payload = merged };
        }

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            inner.WatchAsync(watch, cancellationToken);
    }
}
