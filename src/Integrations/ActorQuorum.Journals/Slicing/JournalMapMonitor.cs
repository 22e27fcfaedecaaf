using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Keeps a router's map of clusters current while live queries run, because they wait for events in the clusters they know and would never
/// notice a new one. It watches every cluster, because only the source of a move may know that the move has happened. All queries of the
/// router share these watches, which are reference-counted.
/// </summary>
#pragma warning disable CA1001 // The token source uses neither a wait handle nor a timer.
internal sealed class JournalMapMonitor(JournalRouter router)
#pragma warning restore CA1001
{
    private readonly Backoff _backoff = Backoff.Patient();

    private readonly Lock _gate = new();
    private CancellationTokenSource? _stopSource;
    private int _subscriberCount;

    /// <summary>Keeps the watches running until the result is disposed. The router must already have looked up its map.</summary>
    public IAsyncDisposable Subscribe()
    {
        lock (_gate)
        {
            if (++_subscriberCount == 1)
            {
                _stopSource = new();
                var token = _stopSource.Token;
                _ = Scheduler.Run(() => RunAsync(token));
            }
        }

        return new Subscription(this);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var view = router.Current!;
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, view.Outdated);
            await Task.WhenAll(view.Parts.Select(part => FollowAsync(part, ended.Token))).AnyContext();
        }
    }

    /// <summary>
    /// Watches one cluster, and retries after errors without reporting them, because the queries report a cluster's errors themselves.
    /// </summary>
    private async Task FollowAsync(JournalPart part, CancellationToken ended)
    {
        while (!ended.IsCancellationRequested)
        {
            var waiting = WaitForChangeAsync(part, ended);
            await waiting.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            if (waiting.IsFaulted) await _backoff.PauseAsync(ended).AnyContext();
            else _backoff.Reset();
        }
    }

    /// <summary>
    /// Adopts the cluster's map if it is newer, and then waits until the cluster's share (its slice assignment and map version) changes.
    /// </summary>
    private async Task WaitForChangeAsync(JournalPart part, CancellationToken ended)
    {
        var (found, revision) = await part.ReadShareAsync(part.Unqueued, ended).AnyContext();
        await router.VerifyAsync(part, found, ended).AnyContext();
        await new StoreReader(part.Unqueued).WaitForChangeAsync(new(part.Keys.Share.Memory, default), revision, ended).AnyContext();
    }

    private Task ReleaseAsync()
    {
        CancellationTokenSource? stop;
        lock (_gate) stop = --_subscriberCount == 0 ? _stopSource : null;
        return stop?.SignalAsync() ?? Task.CompletedTask;
    }

    private sealed class Subscription(JournalMapMonitor monitor) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => new(monitor.ReleaseAsync());
    }
}
