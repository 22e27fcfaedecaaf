using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>Keeps a <see cref="JournalRouter"/>'s copy of the journal's map up to date while live queries run.</summary>
/// <remarks>
/// <para>A journal can span several clusters. Its map assigns slices (hash partitions of the persistence IDs) to those clusters, and adding
/// a cluster moves some slices to it. A live query waits for events only in the clusters that it knows, so it would never notice the new
/// one.</para>
/// <para>The monitor watches every cluster, because at first only the cluster that gives up the slices may know of the change. All queries
/// of the router share these watches, which run while there is at least one subscriber.</para>
/// </remarks>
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
            // A newer map cancels the Outdated token, which restarts the watches for the new set of clusters.
            var topology = router.Topology!;
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, topology.Outdated);
            await Task.WhenAll(topology.Clusters.Select(cluster => FollowAsync(cluster, ended.Token))).AnyContext();
        }
    }

    /// <summary>
    /// Watches one cluster, and retries after errors without reporting them, because the queries report a cluster's errors themselves.
    /// </summary>
    private async Task FollowAsync(JournalClusterClient cluster, CancellationToken ended)
    {
        while (!ended.IsCancellationRequested)
        {
            var waiting = WaitForChangeAsync(cluster, ended);
            await waiting.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            if (waiting.IsFaulted) await _backoff.PauseAsync(ended).AnyContext();
            else _backoff.Reset();
        }
    }

    /// <summary>
    /// Waits until the cluster's slice assignment changes, which includes its map version. Verifying the assignment beforehand
    /// makes the router adopt the cluster's map if that is newer.
    /// </summary>
    private async Task WaitForChangeAsync(JournalClusterClient cluster, CancellationToken ended)
    {
        var (found, revision) = await cluster.ReadAssignmentAndRevisionAsync(ended).AnyContext();
        await router.VerifyAsync(cluster, found, ended).AnyContext();

        // An empty range end selects the single key.
        await new StoreReader(cluster.UnqueuedStore).WaitForChangeAsync(new(cluster.Keys.Share.Memory, default), revision, ended)
            .AnyContext();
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
