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
internal sealed class LeaderService<T> : BackgroundService, IHostedLifecycleService
    where T : class, IHostedService
{
    private static readonly TimeSpan s_initialBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxBackoff = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// When the backoff delay reaches this value, which happens at the third consecutive failure, the replica releases the lock.
    /// </summary>
    private static readonly TimeSpan s_stepAsideThreshold = TimeSpan.FromSeconds(4);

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

    public LeaderService(IServiceProvider services, string? lockName, QuorumLockOptions? options)
    {
        _services = services;
        _log = services.GetRequiredService<ILogger<LeaderService<T>>>();
        _time = services.GetService<TimeProvider>() ?? Scheduler.Time;
        var quorum = services.GetRequiredService<HostedQuorum>();
        if (lockName is null && quorum.Node is { } node)
        {
            _whileLeading = (work, stop) => node.WhileLeadingAsync(work, QuorumLockOptions.DefaultMaxStall, stop);
            _hostKind = "node";
            return;
        }

        lockName ??= $"leaders/{services.GetService<IHostEnvironment>()?.ApplicationName}/{typeof(T)}";
        var held = services.GetRequiredService<HeldLeaderships>();
        _whileLeading = new LockLeadership(quorum.GetStore("AddLeaderHostedService"), lockName, options, held, _time, _log).RunAsync;
        _hostKind = "replica";
        _canStepAside = true;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stops the service early if the node was registered after it. The host stops services in reverse order, so the node would otherwise
    /// transfer its leadership while the service is still running.
    /// </summary>
    public Task StoppingAsync(CancellationToken cancellationToken) =>
        _services.GetServices<IHostedService>().SkipWhile(service => service != this).OfType<INodeService>().Any()
            ? StopAsync(cancellationToken)
            : Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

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
            try
            {
                await service.StartAsync(leadershipToken).ConfigureAwait(false);
            }
            catch when (service is BackgroundService { ExecuteTask: { } started })
            {
                // The StartAsync override threw after base.StartAsync had already started the work.
                await StopAndWaitAsync(service, started).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw;
            }

            // Only a BackgroundService exposes its completion. Other services run until they are stopped.
            var work = (service as BackgroundService)?.ExecuteTask ?? Task.Delay(Timeout.InfiniteTimeSpan, leadershipToken);
            await work.WaitAsync(leadershipToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await StopAndWaitAsync(service, work).ConfigureAwait(false);
            await work.ConfigureAwait(false);
            return null;
        }
#pragma warning disable CA1031 // An exception in the service must not stop the application.
        catch (Exception error)
#pragma warning restore CA1031
        {
            return error;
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
        var stop = service.StopAsync(CancellationToken.None);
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
}
