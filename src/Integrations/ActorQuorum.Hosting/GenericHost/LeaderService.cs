using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Implements <c>AddLeaderHostedService</c>: runs the hosted service <typeparamref name="T"/> only while the embedded node is the Raft
/// leader, or while this replica of the application holds a distributed lock.
/// </summary>
/// <remarks>
/// Each run gets a new scope and a new instance. A failed service is restarted with exponential backoff. From the third consecutive failure
/// on, a replica that leads through a lock steps aside: it releases the lock so that another replica can try.
/// </remarks>
internal sealed class LeaderService<T> : BackgroundService, ILeaderService
    where T : class, IHostedService
{
    private static readonly TimeSpan s_initialBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxBackoff = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// When the backoff delay reaches this value, which happens at the third consecutive failure, the replica releases the lock.
    /// </summary>
    private static readonly TimeSpan s_stepAsideThreshold = TimeSpan.FromSeconds(4);

    private readonly Lock _gate = new();
    private readonly IServiceProvider _services;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly Func<Func<LeaderTerm, CancellationToken, Task>, CancellationToken, Task> _whileLeading;
    private readonly string _hostKind;
    private readonly bool _canStepAside;

    /// <summary>
    /// The initial backoff delay of the next term. After this replica has stepped aside, the backoff continues instead of starting again.
    /// </summary>
    private TimeSpan _nextTermBackoff = s_initialBackoff;

    private ShutdownStep? _shutdown;

    public LeaderService(IServiceProvider services, string? lockName, QuorumLockOptions? options)
    {
        _services = services;
        _log = services.GetRequiredService<ILogger<LeaderService<T>>>();
        _time = services.GetService<TimeProvider>() ?? Scheduler.Time;
        var quorum = services.GetRequiredService<HostedQuorum>();
        var store = quorum.GetStore("AddLeaderHostedService");
        if (lockName is null)
        {
            var derivedName = $"leaders/{services.GetService<IHostEnvironment>()?.ApplicationName}/{typeof(T)}";
            var node = quorum.Node ?? throw new InvalidOperationException(
                $"The leader service {typeof(T).Name} needs a name, because this host has a client instead of a node. Call "
                + $"AddLeaderHostedService<{typeof(T).Name}>(\"{derivedName}\"), which keeps the lock that the service has used so far. "
                + "Pass the same name on every replica, including those that embed a node.");
            _whileLeading = new RaftLeadership(node, derivedName, _log).RunAsync;
            _hostKind = "node";
            return;
        }

        _whileLeading = new LockLeadership(store, lockName, options, services.GetRequiredService<HeldLeaderships>(), _time, _log).RunAsync;
        _hostKind = "replica";
        _canStepAside = true;
    }

    /// <summary>Stops the service and releases its lock. Both the host and an embedded node call this method.</summary>
    public override Task StopAsync(CancellationToken cancellationToken)
    {
        lock (_gate) _shutdown ??= new(base.StopAsync(CancellationToken.None));
        return _shutdown.WaitAsync(cancellationToken);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => _whileLeading(RunUntilDoneAsync, stoppingToken);

    private async Task RunUntilDoneAsync(LeaderTerm term, CancellationToken leadershipToken)
    {
        var pause = _nextTermBackoff;
        _nextTermBackoff = s_initialBackoff;
        while (true)
        {
            _log.LogInformation(
                "{Service} is starting because this {Kind} is the leader in term {Term}", typeof(T).Name, _hostKind, term.Number);
            var startTime = _time.GetTimestamp();
            var error = await RunOnceAsync(term, leadershipToken).ConfigureAwait(false);
            if (error is null || leadershipToken.IsCancellationRequested)
            {
                if (error is null or OperationCanceledException)
                    _log.LogInformation("{Service} has stopped in term {Term}", typeof(T).Name, term.Number);
                else
                    _log.LogError(error, "{Service} failed while stopping in term {Term}", typeof(T).Name, term.Number);
                return;
            }

            // A failure after a long run does not count as consecutive, so reset the backoff.
            if (_time.GetElapsedTime(startTime) > s_maxBackoff) pause = s_initialBackoff;
            _log.LogError(error, "{Service} failed and will restart in {Pause} s", typeof(T).Name, pause.TotalSeconds);
            var next = pause * 2 < s_maxBackoff ? pause * 2 : s_maxBackoff;
            if (_canStepAside && pause >= s_stepAsideThreshold)
            {
                _nextTermBackoff = next;
                throw new StepAsideException(pause);
            }

            await Task.Delay(pause, _time, leadershipToken).ConfigureAwait(false);
            pause = next;
        }
    }

    /// <summary>Runs a new instance of the service until it completes or is cancelled. Returns its exception, if any.</summary>
    private async Task<Exception?> RunOnceAsync(LeaderTerm term, CancellationToken leadershipToken)
    {
        try
        {
            await using var scope = _services.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<LeaderScope>().Term = term;
            var service = scope.ServiceProvider.GetRequiredService<T>();
            await StartAsync(service, leadershipToken).ConfigureAwait(false);

            // Only a BackgroundService exposes its completion. Other services run until they are stopped.
            var work = (service as BackgroundService)?.ExecuteTask ?? Task.Delay(Timeout.InfiniteTimeSpan, leadershipToken);
            await work.WaitAsync(leadershipToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await StopAndWaitAsync(service, work).ConfigureAwait(false);
            await work.ConfigureAwait(false);
            return null;
        }
        catch (Exception error)
        {
            // An exception in the service must not stop the application.
            return error;
        }
    }

    /// <summary>Makes the calls with which a host starts a service. If one fails after the service has started, stops it.</summary>
    private async Task StartAsync(T service, CancellationToken leadershipToken)
    {
        var lifecycle = service as IHostedLifecycleService;
        var hasStarted = false;
        try
        {
            if (lifecycle is not null) await lifecycle.StartingAsync(leadershipToken).ConfigureAwait(false);
            await service.StartAsync(leadershipToken).ConfigureAwait(false);
            hasStarted = true;
            if (lifecycle is not null) await lifecycle.StartedAsync(leadershipToken).ConfigureAwait(false);
        }
        catch when (hasStarted || service is BackgroundService { ExecuteTask: not null })
        {
            // An override of StartAsync can also throw after base.StartAsync has started the work.
            var work = (service as BackgroundService)?.ExecuteTask ?? Task.CompletedTask;
            await StopAndWaitAsync(service, work).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>Stops the service and waits for its task to complete, so that the scope is not disposed while it is in use.</summary>
    private async Task StopAndWaitAsync(T service, Task work)
    {
        try
        {
            await StopAsync(service).ConfigureAwait(false);
        }
        finally
        {
            // The work may still be running if StopAsync threw.
            await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Stops the service. After the timeout, logs a warning but keeps waiting, because two instances must not overlap.</summary>
    private async Task StopAsync(T service)
    {
        var stop = service is IHostedLifecycleService lifecycle ? StopInPhasesAsync(lifecycle) : service.StopAsync(CancellationToken.None);
        await stop.WaitAsync(s_stopTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stop.IsCompleted)
        {
            _log.LogWarning(
                "{Service} is still running {Seconds} s after its cancellation. Another replica can start it now. "
                + "Make it observe its cancellation token",
                typeof(T).Name, s_stopTimeout.TotalSeconds);
        }

        await stop.ConfigureAwait(false);
    }

    /// <summary>Makes the calls with which a host stops a service. As in a host, an exception does not skip the later calls.</summary>
    private static async Task StopInPhasesAsync(IHostedLifecycleService service)
    {
        try
        {
            await service.StoppingAsync(CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            try
            {
                await service.StopAsync(CancellationToken.None).ConfigureAwait(false);
            }
            finally
            {
                await service.StoppedAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }
    }
}
