using System.Diagnostics;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// Executes one <c>aq bench</c> run in three phases: writes the keys that the workload will read (if any), warms up, and measures.
/// </summary>
internal sealed class LoadRun
{
    // How long to wait for outstanding responses after the measurement.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FillTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(500);

    private readonly LoadPlan _plan;
    private readonly LoadConnection[] _connections;
    private readonly LoadProgress _progress;
    private long _measureFrom = long.MaxValue;

    public LoadRun(LoadPlan plan, LoadProgress progress)
    {
        _plan = plan;
        _progress = progress;
        var targets = plan.Endpoints.Select(address => new LoadTarget(address, plan)).ToArray();
        _connections =
        [
            .. Enumerable.Range(0, plan.Connections).Select(number => new LoadConnection(
                targets, number, (plan.Clients / plan.Connections) + (number < plan.Clients % plan.Connections ? 1 : 0))),
        ];
    }

    public int OpenConnections => _connections.Count(connection => connection.IsOpen);

    /// <exception cref="CommandFailedException">The keys could not be written.</exception>
    public async Task<LoadResult> RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_plan.ReadFraction > 0 && !_plan.DoKeysExist) await FillAsync(cancellationToken);
            return await MeasureAsync(cancellationToken);
        }
        finally
        {
            _progress.End();
            foreach (var connection in _connections) connection.Close();
        }
    }

    private async Task FillAsync(CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var load = new FillLoad(_plan.Keys);
        var filling = Task.WhenAll(_connections.Select(
            connection => Task.Run(() => connection.RunAsync(load, () => long.MaxValue, end.Token), default)));
        var lastAcknowledged = 0;
        var lastProgressAt = Stopwatch.GetTimestamp();
        while (await Task.WhenAny(filling, Task.Delay(RedrawInterval, cancellationToken)) != filling
            && !cancellationToken.IsCancellationRequested)
        {
            _progress.ShowMessage($"writing keys for the reads: {load.Acknowledged} of {_plan.Keys}");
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
        if (load.Acknowledged == _plan.Keys) return;
        var reason = Total().Reasons is [var mostFrequent, ..] ? mostFrequent.Key : "no response";
        throw new CommandFailedException(
            ExitCode.NoQuorum,
            $"{load.Acknowledged} of {_plan.Keys} keys were written during setup, "
            + $"then no write succeeded for {FillTimeout.TotalSeconds} s: {reason}. Run `aq status` and check --endpoints.");
    }

    private async Task<LoadResult> MeasureAsync(CancellationToken cancellationToken)
    {
        using var end = new CancellationTokenSource();
        var load = new RandomLoad(_plan.Keys, _plan.ReadFraction);
        var hasWarmup = _plan.Warmup > TimeSpan.Zero;
        if (!hasWarmup) StartMeasuring();
        var running = Task.WhenAll(_connections.Select(
            connection => Task.Run(() => connection.RunAsync(load, () => Volatile.Read(ref _measureFrom), end.Token), default)));
        await ShowProgressAsync("warming up", _plan.Warmup, cancellationToken);
        if (hasWarmup) StartMeasuring();
        await ShowProgressAsync("", _plan.Duration, cancellationToken);
        var open = OpenConnections;
        load.End();
        var elapsed = Stopwatch.GetElapsedTime(_measureFrom);
        end.CancelAfter(DrainTimeout);
        await running;
        return new(_plan, Total(), elapsed, open);
    }

    private void StartMeasuring()
    {
        foreach (var connection in _connections) connection.ResetCounts();
        Volatile.Write(ref _measureFrom, Stopwatch.GetTimestamp());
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
            if (phase.Length > 0) _progress.ShowMessage(phase);
            else _progress.Show(Stopwatch.GetElapsedTime(began), Total(), OpenConnections);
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
