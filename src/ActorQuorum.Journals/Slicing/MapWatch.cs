using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Keeps a router's map of clusters current while live queries run, because they wait for events in the clusters they know and would never
/// notice a new one. It watches every cluster, because only the source of a move may know that the move has happened. All queries of the
/// router share these watches, which are reference-counted.
/// </summary>
#pragma warning disable CA1001 // The token source uses neither a wait handle nor a timer.
internal sealed class MapWatch(JournalRouter router)
#pragma warning restore CA1001
{
    private readonly Backoff _pauses = Backoff.Patient();

    private readonly Lock _gate = new();
    private CancellationTokenSource? _unused;
    private int _users;

    /// <summary>Keeps the watches running until the result is disposed. The router must already have looked up its map.</summary>
    public IAsyncDisposable Use()
    {
        lock (_gate)
        {
            if (++_users == 1)
            {
                _unused = new();
                var token = _unused.Token;
                _ = Scheduler.Run(() => RunAsync(token));
            }
        }

        return new User(this);
    }

    private async Task RunAsync(CancellationToken unused)
    {
        while (!unused.IsCancellationRequested)
        {
            var view = router.Current!;
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(unused, view.Outdated);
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
            if (waiting.IsFaulted) await _pauses.PauseAsync(ended).AnyContext();
            else _pauses.Reset();
        }
    }

    private async Task WaitForChangeAsync(JournalPart part, CancellationToken ended)
    {
        var (found, revision) = await part.ReadShareAsync(part.Unqueued, ended).AnyContext();
        await router.VerifyAsync(part, found, ended).AnyContext();
        await new StoreReader(part.Unqueued).WaitForChangeAsync(new(part.Keys.Share.Memory, default), revision, ended).AnyContext();
    }

    private Task ReleaseAsync()
    {
        CancellationTokenSource? unused;
        lock (_gate) unused = --_users == 0 ? _unused : null;
        return unused?.SignalAsync() ?? Task.CompletedTask;
    }

    private sealed class User(MapWatch watch) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => new(watch.ReleaseAsync());
    }
}
