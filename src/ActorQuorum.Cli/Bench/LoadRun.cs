using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// Executes one <c>aq bench</c> run in three phases: writes the keys that the workload will read (if any), warms up, and measures.
/// </summary>
internal sealed class LoadRun(LoadPlan plan, LoadProgress progress)
{
    // How long to wait for outstanding responses after the measurement.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FillTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(500);

    private readonly LoadConnection[] _connections = CreateConnections(plan);

    public int OpenConnections => _connections.Count(connection => connection.IsOpen);

    /// <exception cref="CommandFailedException">The keys could not be written.</exception>
    public async Task<LoadResult> RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (plan.ReadFraction > 0 && !plan.DoKeysExist) await FillAsync(cancellationToken);
            return await MeasureAsync(cancellationToken);
        }
        finally
        {
            progress.End();
            foreach (var connection in _connections) connection.Close();
        }
    }

    private static LoadConnection[] CreateConnections(LoadPlan plan)
    {
        var targets = plan.Endpoints.Select(address => new LoadTarget(address, plan)).ToArray();
        return
        [
            .. Enumerable.Range(0, plan.Connections).Select(number => new LoadConnection(
                targets, number, (plan.Clients / plan.Connections) + (number < plan.Clients % plan.Connections ? 1 : 0))),
        ];
    }

    private Task SendAsync(Workload load, CancellationToken cancellationToken) =>
        Task.WhenAll(_connections.Select(connection => Task.Run(() => connection.RunAsync(load, cancellationToken), default)));

    private async Task FillAsync(CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var load = new FillLoad(plan.Keys);
        var filling = SendAsync(load, end.Token);
        var lastAcknowledged = 0;
        var lastProgressAt = Stopwatch.GetTimestamp();
        while (!await filling.EndsWithinAsync(RedrawInterval))
        {
            progress.ShowMessage($"writing keys for the reads: {load.Acknowledged} of {plan.Keys}");
            if (load.Acknowledged > lastAcknowledged)
            {
                lastAcknowledged = load.Acknowledged;
                lastProgressAt = Stopwatch.GetTimestamp();
            }

            if (Stopwatch.GetElapsedTime(lastProgressAt) < FillTimeout) continue;
            load.End();
            await end.CancelAsync();
        }

        await filling;
        cancellationToken.ThrowIfCancellationRequested();
        if (load.Acknowledged == plan.Keys) return;
        var reason = Total().Reasons is [var mostFrequent, ..] ? mostFrequent.Key : "no response";
        throw new CommandFailedException(
            ExitCode.NoQuorum,
            $"{load.Acknowledged} of {plan.Keys} keys were written during setup, "
            + $"then no write succeeded for {FillTimeout.TotalSeconds} s: {reason}. Run `aq status` and check --endpoints.");
    }

    private async Task<LoadResult> MeasureAsync(CancellationToken cancellationToken)
    {
        using var end = new CancellationTokenSource();
        var load = new RandomLoad(plan.Keys, plan.ReadFraction);
        var hasWarmup = plan.Warmup > TimeSpan.Zero;
        if (!hasWarmup) StartMeasuring(load);
        var running = SendAsync(load, end.Token);
        await ShowProgressAsync("warming up", plan.Warmup, cancellationToken);
        if (hasWarmup) StartMeasuring(load);
        await ShowProgressAsync("", plan.Duration, cancellationToken);
        var open = OpenConnections;
        load.End();
        var elapsed = Stopwatch.GetElapsedTime(load.MeasureFrom);
        end.CancelAfter(DrainTimeout);
        await running;
        return new(plan, Total(), elapsed, open);
    }

    private void StartMeasuring(Workload load)
    {
        foreach (var connection in _connections) connection.ResetCounts();
        load.StartMeasuring();
    }

    /// <summary>Shows progress for the given duration. Ctrl-C ends the phase early and keeps the measurements so far.</summary>
    private async Task ShowProgressAsync(string phase, TimeSpan duration, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        while (!cancellationToken.IsCancellationRequested)
        {
            var left = duration - Stopwatch.GetElapsedTime(began);
            if (left <= TimeSpan.Zero) return;
            await Task.Delay(left < RedrawInterval ? left : RedrawInterval, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (phase.Length > 0) progress.ShowMessage(phase);
            else progress.Show(Stopwatch.GetElapsedTime(began), Total(), OpenConnections);
        }
    }

    private LoadCounts Total()
    {
        var total = new LoadCounts();
        foreach (var connection in _connections) total.Add(connection.Counts);
        return total;
    }
}

/// <summary>The measurements of a completed benchmark run.</summary>
internal sealed record LoadResult(LoadPlan Plan, LoadCounts Counts, TimeSpan Elapsed, int OpenConnections);
