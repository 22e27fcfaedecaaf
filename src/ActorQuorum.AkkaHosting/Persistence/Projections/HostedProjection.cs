using System.Diagnostics.Metrics;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Persistence.Projections;

/// <summary>Runs a projection while its actor system lives, and reports its lag.</summary>
internal sealed class HostedProjection(
    string name, ProjectionQuery query, Func<ProjectionBatch, Task> handle, QuorumProjectionOptions options) : IAkkaHealthCheck
{
    public const string MeterName = "ActorQuorum.Projections";

    private const string Phase = "quorum-projections";

    /// <summary>The workers of a process that has crashed move after this time.</summary>
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(10);

    /// <summary>The start waits this long for the registration, so that the first deletes of a new program keep their events.</summary>
    private static readonly TimeSpan s_startPatience = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_outageCheckPeriod = TimeSpan.FromMilliseconds(100);

    private volatile ProjectionProcess? _process;
    private TimeSpan _waited;

    /// <summary>A phase of its own gives the last batches their time, and leaves the timeouts of the other phases alone.</summary>
    public static string PhaseSettings { get; } = $$"""
        akka.coordinated-shutdown.phases {
          {{Phase}} { timeout = {{(int)ProjectionPlan.Grace.TotalSeconds + 5}}s, depends-on = [service-requests-done] }
          service-stop.depends-on = [service-requests-done, {{Phase}}]
        }
        """;

    public string Name => name;

    public void Start(ActorSystem system)
    {
        var process = _process = new(CreatePlan(system), options.Workers, s_timeToLive);
        var stop = new CancellationTokenSource();
        var abort = new CancellationTokenSource();
        var running = Task.Run(() => RunAsync(system, process, stop.Token, abort.Token));

        // A program with its own order of phases may not run the first one in time.
        foreach (var phase in new[] { Phase, CoordinatedShutdown.PhaseServiceStop })
        {
            CoordinatedShutdown.Get(system).AddTask(phase, $"quorum-projection-{name}", async () =>
            {
                await stop.CancelAsync().ConfigureAwait(false);
                await running.ConfigureAwait(false);
                return Done.Instance;
            });
        }

        system.RegisterOnTermination(() =>
        {
            stop.Cancel();
            abort.Cancel();
        });
    }

    /// <summary>All projections share one time limit, which the startup tasks between them do not use up.</summary>
    public async Task WaitForRegistrationAsync(ActorSystem system, List<HostedProjection> all)
    {
        var process = _process!;
        for (; all.Sum(next => next._waited.Ticks) < s_startPatience.Ticks && !process.IsClusterDown; _waited += s_outageCheckPeriod)
        {
            await process.Begun.WaitAsync(s_outageCheckPeriod, Scheduler.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (process.Begun.IsCompleted) return;

            // Begun also waits for the lease of a crashed replica, which would leave no time for the next projection.
            if (process.Status.Registrars is [_, ..] registrars && registrars.All(next => next.Latest is { Exists: true })) return;
        }

        Logging.GetLogger(system, MeterName).Warning(
            "The projection {0} is slow to start. If it is new, it misses the events that are deleted until it has registered.", name);
    }

    public Task<HealthCheckResult> CheckHealthAsync(AkkaHealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (_process?.Status is not { } process)
            return Task.FromResult(HealthCheckResult.Degraded($"The projection '{name}' has not started."));
        var lag = process.Lag;
        var problem = process.Problem;
        var status = problem is null ? HealthStatus.Healthy : HealthStatus.Degraded;
        if (process.IsLate || problem?.NeedsDecision == true) status = context.Registration.FailureStatus;
        var text = FormattableString.Invariant($"The projection '{name}' is {lag.TotalSeconds:0.#} s behind. {problem?.Text}").TrimEnd();
        Dictionary<string, object> data = new() { ["lag-seconds"] = lag.TotalSeconds, ["workers"] = process.Workers };
        return Task.FromResult(new HealthCheckResult(status, text, problem?.Cause, data));
    }

    private async Task RunAsync(ActorSystem system, ProjectionProcess process, CancellationToken stop, CancellationToken abort)
    {
        // A meter would keep a simulated process in memory after its crash.
        using var meter = Scheduler.ProcessName is not null ? null : new Meter(new MeterOptions(MeterName) { Scope = system });
        KeyValuePair<string, object?> tag = new("projection", name);
        meter?.CreateObservableGauge(
            "actorquorum.projection.lag", () => new Measurement<double>(process.Status.Lag.TotalSeconds, tag),
            "s", "The age of the oldest event that a worker of this process has not handled.");
        meter?.CreateObservableGauge(
            "actorquorum.projection.healthy", () => new Measurement<int>(process.Status.Problem is null ? 1 : 0, tag),
            description: "1 while the projection's health check is healthy, and otherwise 0.");
        await process.RunAsync(stop, abort).ConfigureAwait(false);
    }

    private ProjectionPlan CreatePlan(ActorSystem system)
    {
        var plugin = $"{PluginSettings.QuerySection}.{options.Journal}";
        if (!system.Settings.Config.HasPath(plugin))
            throw new InvalidOperationException($"Projection '{name}' has no journal '{options.Journal}': call WithQuorumPersistence().");
        var journal = system.ReadJournalFor<QuorumReadJournal>(plugin);
        if (options.SkipUnreadable is { } skips) journal = journal.SkipUnreadable(skips);
        var store = options.Store ?? QuorumSetup.GetStore(system);
        var scopes = DependencyResolver.For(system).Resolver.GetService<IServiceScopeFactory>();
        var log = Logging.GetLogger(system, MeterName);
        return new(name, journal.Router, store, query.Tag, HandleAsync)
        {
            BatchSize = options.BatchSize,
            ContinuesAfterRestore = options.ContinuesAfterRestore,
            MaxBackoff = options.MaxBackoff,
            MaxLag = options.MaxLag,
            MaxKeptBytes = options.MaxKeptBytes,
            Failed = problem => log.Warning(problem.Cause, "The projection {0} has a problem. {1}", name, problem.Text),
            FellBehind = () => log.Warning("The projection {0} is further behind than its MaxLag. Check its handler.", name),
            IsInActor = () => !ActorCell.GetCurrentSelfOrNoSender().IsNobody(),
        };

        async Task HandleAsync(SliceRange slices, IReadOnlyList<FoundEvent> found, StoreTransaction writes, CancellationToken stop)
        {
            List<EventEnvelope> events = [.. found.SelectMany(journal.ToEnvelopes)];
            if (events.Count == 0) return;
            var scope = scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await handle(new()
                {
                    Events = events, Transaction = writes, Store = store, Services = scope.ServiceProvider, Slices = slices,
                    CancellationToken = stop,
                }).ConfigureAwait(false);
            }
        }
    }
}
