using System.Diagnostics.Metrics;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Scheduling;
using Akka;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence.Query;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.AkkaHosting.Persistence.Projections;

/// <summary>
/// Hosts one projection (a handler that builds a read model from journal events) that was added with <c>WithQuorumProjection</c>. It runs a
/// <see cref="ProjectionProcess"/> until the actor system shuts down, and exposes the projection's lag as a health check and as metrics.
/// </summary>
internal sealed class HostedProjection(
    string name, ProjectionQuery query, Func<ProjectionBatch, Task> handle, QuorumProjectionOptions options) : IAkkaHealthCheck
{
    public const string MeterName = "ActorQuorum.Projections";

    private const string Phase = "quorum-projections";

    /// <summary>The TTL of this process's lease. If the process crashes, its workers move to other replicas after this time.</summary>
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long startup waits for projections to register with the journal. Until a new projection has registered, the journal does not
    /// retain deleted events for it.
    /// </summary>
    private static readonly TimeSpan s_registrationTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_outageCheckPeriod = TimeSpan.FromMilliseconds(100);

    private volatile ProjectionProcess? _process;
    private TimeSpan _waited;

    /// <summary>
    /// HOCON for a dedicated coordinated shutdown phase, which lets the last batches finish without changing the timeouts of other phases.
    /// </summary>
    public static string PhaseSettings { get; } = $$"""
        akka.coordinated-shutdown.phases {
          {{Phase}} { timeout = {{(int)ProjectionSettings.StopGracePeriod.TotalSeconds + 5}}s, depends-on = [service-requests-done] }
          service-stop.depends-on = [service-requests-done, {{Phase}}]
        }
        """;

    public string Name => name;

    public void Start(ActorSystem system)
    {
        var process = _process = new(CreateSettings(system), options.Workers, s_timeToLive);

        // The first token lets the running batches finish, and the second cancels them.
        var stop = new CancellationTokenSource();
        var abort = new CancellationTokenSource();
        var running = Task.Run(() => RunAsync(system, process, stop.Token, abort.Token));

        // Also stop in service-stop, because an application with its own order of phases may run the dedicated phase too late.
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

    /// <summary>
    /// Delays startup until the projection has registered. All projections share one time limit, which counts only the time spent in this
    /// method.
    /// </summary>
    public async Task WaitForRegistrationAsync(ActorSystem system, List<HostedProjection> all)
    {
        var process = _process!;
        bool IsTimeLeft() => all.Sum(hosted => hosted._waited.Ticks) < s_registrationTimeout.Ticks;
        for (; IsTimeLeft() && !process.IsClusterDown; _waited += s_outageCheckPeriod)
        {
            await process.Started.WaitAsync(s_outageCheckPeriod, Scheduler.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (process.Started.IsCompleted) return;

            // Return as soon as the projection is registered in every cluster (there is one poller for each). The Started task can take
            // longer, because it also waits for a crashed replica's lease to expire, and that would use up the shared time limit.
            if (process.Status.Pollers is [_, ..] pollers && pollers.All(poller => poller.Latest is { Exists: true })) return;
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

        // Report the configured failure status if the lag exceeds its limit, or the problem needs an operator's decision.
        if (process.IsLate || problem?.NeedsDecision == true) status = context.Registration.FailureStatus;
        var text = FormattableString.Invariant($"The projection '{name}' is {lag.TotalSeconds:0.#} s behind. {problem?.Text}").TrimEnd();
        Dictionary<string, object> data = new() { ["lag-seconds"] = lag.TotalSeconds, ["workers"] = process.Workers };
        return Task.FromResult(new HealthCheckResult(status, text, problem?.Cause, data));
    }

    private async Task RunAsync(ActorSystem system, ProjectionProcess process, CancellationToken stop, CancellationToken abort)
    {
        // Create no meter in a simulation (where ProcessName is set), because it would keep a simulated process in memory after its crash.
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

    private ProjectionSettings CreateSettings(ActorSystem system)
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
            HandleErasureAsync = options.OnErased is { } onErased ? call => CallAsync(call, scope => onErased(new(scope))) : null,
            Database = options.Database,
            Version = options.Version,
            AcceptsDeletedEvents = options.AcceptsDeletedEvents,
            HandlerTimeout = options.HandlerTimeout,
            BatchSize = options.BatchSize,
            ContinuesAfterRestore = options.ContinuesAfterRestore,
            MaxBackoff = options.MaxBackoff,
            MaxLag = options.MaxLag,
            MaxKeptBytes = options.MaxKeptBytes,
            Failed = problem => log.Warning(problem.Cause, "The projection {0} has a problem. {1}", name, problem.Text),
            FellBehind = () => log.Warning("The projection {0} is further behind than its MaxLag. Check its handler.", name),
            IsInActor = () => !ActorCell.GetCurrentSelfOrNoSender().IsNobody(),
        };

        Task HandleAsync(HandlerCall call)
        {
            List<EventEnvelope> events = [.. call.Events.SelectMany(journal.ToEnvelopes)];
            return events.Count == 0 ? Task.CompletedTask : CallAsync(call, scope => handle(new(events, scope)));
        }

        async Task CallAsync(HandlerCall call, Func<HandlerScope, Task> handler)
        {
            var scope = scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false)) await handler(new(call, store, scope.ServiceProvider)).ConfigureAwait(false);
        }
    }
}
