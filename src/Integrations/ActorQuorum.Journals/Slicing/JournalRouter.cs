using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>Routes the requests of one journal to its clusters. Any thread can use this class.</summary>
/// <remarks>
/// <para>Persistence IDs are hashed into slices, and a versioned map assigns the slices to clusters. Each cluster stores a copy of the map,
/// and a key called its share, which holds its own identity, its slices and its map version. A journal on a single cluster has neither, and
/// is called unmapped.</para>
/// <para>The router caches the map in a <see cref="JournalView"/>, together with a client (<see cref="JournalPart"/>) for each cluster. The
/// cache may be stale at any time. A cluster then rejects a write, or reveals a newer version with a read. The router adopts the newer map,
/// and <see cref="RunAsync"/> retries. Reading a share also verifies that the cluster is the expected one, and has not been restored,
/// replaced or swapped.</para>
/// </remarks>
internal sealed class JournalRouter
{
    /// <summary>
    /// The limit on redirects. Each retry needs a newer map, and adding a cluster creates at most one version per existing cluster.
    /// </summary>
    public const int MaxAttempts = 4 * JournalMap.MaxClusters;

    private static readonly TimeSpan s_mapRefreshDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly ClusterConnections _connections;
    private volatile JournalView? _view;
    private Task? _searching;
    private bool _isRefreshingMap;

    public JournalRouter(ClusterConnections connections, PersistenceKeys keys)
    {
        _connections = connections;
        Keys = keys;
        MapMonitor = new(this);

        // With a single configured cluster, nothing needs to be read first, because it rejects unrouted requests once a map exists.
        if (connections.Names.SequenceEqual([JournalMap.FirstClusterName])) _view = CreateUnmapped();
    }

    public static JournalRouter ForOneCluster(QuorumStore store, PersistenceKeys keys) =>
        new(new(new Dictionary<string, QuorumStore> { [JournalMap.FirstClusterName] = store }), keys);

    public PersistenceKeys Keys { get; }

    public JournalMapMonitor MapMonitor { get; }

    /// <summary>
    /// Whether to also follow the map of a restored cluster, or of another cluster if the first has none. Such a map could lead to a
    /// different journal, or from a copy to its original, so only the tools that show and accept clusters set this.
    /// </summary>
    public bool AcceptsAnyMap { get; init; }

    public ClusterConnections Connections => _connections;

    /// <summary>The cached map with its clusters, or null until the initial lookup has finished.</summary>
    public JournalView? Current => _view;

    public static QuorumException TooManyChanges() =>
        new(QuorumError.Overloaded, $"the clusters have redirected this request {MaxAttempts} times. Check `aq journal clusters`");

    public ValueTask<JournalView> GetViewAsync(CancellationToken cancellationToken) =>
        _view is { } view ? new(view) : new(WaitForSearchAsync(cancellationToken));

    /// <summary>
    /// Runs <paramref name="work"/> with the current map, and retries it whenever it throws <see cref="StaleRouteException"/>.
    /// </summary>
    public async Task<T> RunAsync<T>(Func<JournalView, Task<T>> work, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            try
            {
                return await work(await GetViewAsync(cancellationToken).AnyContext()).AnyContext();
            }
            catch (StaleRouteException)
            {
                // The router has adopted the newer map, so retry.
            }
        }

        throw TooManyChanges();
    }

    /// <summary>
    /// Validates the preceding reads from a cluster. Throws unless it is the expected cluster and its map is not newer than
    /// <paramref name="view"/>. For a journal without a map, the cluster has already checked the reads itself.
    /// </summary>
    public async Task ConfirmAsync(JournalView view, JournalPart part, CancellationToken cancellationToken)
    {
        if (!part.IsMapped) return;
        var (found, _) = await part.ReadShareAsync(part.Urgent, cancellationToken).AnyContext();
        await ConfirmAsync(view, part, found, cancellationToken).AnyContext();
    }

    /// <summary>Validates reads like the other overload, using a response that already includes the share.</summary>
    public async Task ConfirmAsync(JournalView view, JournalPart part, RangeResponse found, CancellationToken cancellationToken)
    {
        if ((await VerifyAsync(part, found, cancellationToken).AnyContext())?.Version > view.Version) throw new StaleRouteException();
    }

    /// <summary>Reads a cluster's share, and adopts the cluster's map if that is newer. Throws if the cluster must not be used.</summary>
    public async Task<JournalShare?> VerifyAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        return await VerifyAsync(part, found, cancellationToken).AnyContext();
    }

    /// <summary>Verifies a cluster like the other overload, using a response that already includes the share.</summary>
    public async Task<JournalShare?> VerifyAsync(JournalPart part, RangeResponse found, CancellationToken cancellationToken)
    {
        try
        {
            var share = part.FindShare(found);

            // The share records the Raft cluster ID under which it was written, and a restore changes that ID.
            var isRestored = share is not null && share.RaftId != part.GetRaftId(found);
            await RefreshMapAsync(part, share, adoptsMap: !isRestored || AcceptsAnyMap, cancellationToken).AnyContext();

            // A restored cluster is tolerated only while a tool with AcceptsAnyMap makes its first contact, before it has a map.
            if (isRestored && (part.IsMapped || !AcceptsAnyMap)) throw ClusterErrors.Restored(part);
            if (await part.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext()) throw ClusterErrors.Replaced(part);
            return part.IsMapped ? part.Share = share ?? throw ClusterErrors.NoShare(part) : share;
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            ScheduleMapRefresh();
            throw;
        }
    }

    /// <summary>
    /// Synchronizes the map with a cluster: adopts the cluster's map if it is newer, and sends it the map of <paramref name="view"/> if it
    /// is older.
    /// </summary>
    public async Task SyncMapAsync(JournalView view, JournalPart part, CancellationToken cancellationToken)
    {
        var share = await VerifyAsync(part, cancellationToken).AnyContext();
        if (share?.Version < view.Version) await part.ChangeAsync(MapStep.Update, view.Map!, cancellationToken).AnyContext();
    }

    /// <summary>Like <see cref="VerifyAsync(JournalPart, CancellationToken)"/>, but does not reject a restored or empty cluster.</summary>
    public async Task<JournalShare?> RefreshMapAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        return await RefreshMapAsync(part, part.FindShare(found), adoptsMap: true, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Sends a request to all clusters concurrently, and repeats that until none has revealed a newer map. Returns each cluster's error, by
    /// cluster number.
    /// </summary>
    public async Task<(JournalView View, QuorumException?[] Failures)> PollAllAsync(
        Func<JournalPart, Task> request, CancellationToken cancellationToken)
    {
        while (true)
        {
            var view = await GetViewAsync(cancellationToken).AnyContext();
            var failures = await Task.WhenAll(view.Parts.Select(TryAsync)).AnyContext();
            if (view == _view) return (view, failures);
        }

        async Task<QuorumException?> TryAsync(JournalPart part)
        {
            try
            {
                await request(part).AnyContext();
                return null;
            }
            catch (QuorumException e)
            {
                return e;
            }
        }
    }

    /// <summary>Verifies all clusters, and returns the newest map. Throws if any cluster cannot be used.</summary>
    public async Task<JournalView> RequireAllAsync(CancellationToken cancellationToken)
    {
        var (view, failures) = await PollAllAsync(part => VerifyAsync(part, cancellationToken), cancellationToken).AnyContext();
        return Array.Find(failures, failure => failure is not null) is { } first ? throw first : view;
    }

    /// <summary>Creates the client for a cluster, which need not be in the map.</summary>
    public JournalPart Open(JournalCluster cluster) => new(this, cluster, isMapped: true, OnMisroutedAsync, ScheduleMapRefresh);

    /// <summary>Replaces the cached map if <paramref name="map"/> is newer.</summary>
    public Task AdoptAsync(JournalMap map)
    {
        JournalView? previous;
        lock (_gate)
        {
            previous = _view;
            if (map.Version <= previous?.Version) return Task.CompletedTask;
            _view = new(map, [.. map.Clusters.Select(next => previous?.Parts.FirstOrDefault(part => part.Cluster == next) ?? Open(next))]);
        }

        return previous?.MarkOutdatedAsync() ?? Task.CompletedTask;
    }

    private Task<JournalShare?> OnMisroutedAsync(JournalPart part) => VerifyAsync(part, CancellationToken.None);

    /// <summary>
    /// Creates the view of a journal on a single cluster: no map, and one client whose cluster has no ID (zero) and no recorded endpoints.
    /// </summary>
    private JournalView CreateUnmapped() =>
        new(null, [new(this, new(0, JournalMap.FirstClusterName, ""), isMapped: false, OnMisroutedAsync, ScheduleMapRefresh)]);

    /// <summary>
    /// Polls all clusters for a newer map in the background, unless a poll is already running. A failing cluster may have moved to other
    /// endpoints.
    /// </summary>
    private void ScheduleMapRefresh()
    {
        if (_view is not { Map: not null } view || Interlocked.Exchange(ref _isRefreshingMap, true)) return;
        _ = Scheduler.Run(async () =>
        {
            await Task.Delay(s_mapRefreshDelay, Scheduler.Time).AnyContext();
            Task polling = Task.WhenAll(view.Parts.Select(part => VerifyAsync(part, CancellationToken.None)));
            await polling.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _isRefreshingMap, false);
        });
    }

    private async Task<JournalShare?> RefreshMapAsync(
        JournalPart part, JournalShare? share, bool adoptsMap, CancellationToken cancellationToken)
    {
        if (share is null) return null;
        var known = _view!.Map;
        if (known is not null && share.JournalId != known.JournalId) throw ClusterErrors.OtherJournal(part);
        if (adoptsMap && share.Version > (known?.Version ?? 0))
        {
            var map = await part.ReadMapAsync(cancellationToken).AnyContext();
            await AdoptAsync(map?.JournalId == share.JournalId ? map : throw ClusterErrors.NoShare(part)).AnyContext();
        }

        return !part.IsMapped || share.Id == part.Cluster.Id ? share : throw ClusterErrors.Swapped(part, _view.Map!, share);
    }

    private async Task<JournalView> WaitForSearchAsync(CancellationToken cancellationToken)
    {
        Task searching;
        lock (_gate)
        {
            if (_searching is null or { IsFaulted: true }) _searching = Scheduler.Run(SearchAsync);
            searching = _searching;
        }

        await searching.WaitAsync(cancellationToken).AnyContext();
        return _view!;
    }

    private async Task SearchAsync()
    {
        // The clusters' IDs and recorded endpoints are unknown until the map is found, so open them by name alone.
        List<JournalPart> named = [.. _connections.Names.Select(name => Open(new(0, name, "")))];
        if (await MapSearch.FindAsync(named, AcceptsAnyMap).AnyContext() is { } map) await AdoptAsync(map).AnyContext();
        else _view = CreateUnmapped();
    }
}
