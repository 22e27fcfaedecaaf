using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>Routes the requests of one journal to its clusters. Any thread can use this class.</summary>
/// <remarks>
/// <para>Persistence IDs are hashed into slices, and a versioned map assigns the slices to clusters. Each cluster stores a copy of the map,
/// and its slice assignment, which holds its own identity, its slices and its map version. A journal on a single cluster has
/// neither.</para>
/// <para>The router caches the map in a <see cref="JournalTopology"/>, together with a client (<see cref="JournalClusterClient"/>) for each
/// cluster. The cache may be stale at any time. A cluster then rejects a write, or reveals a newer version with a read. The router adopts
/// the newer map, and <see cref="RunAsync"/> retries. Reading an assignment also verifies that the cluster is the expected one, and has not
/// been restored, replaced or swapped.</para>
/// </remarks>
internal sealed class JournalRouter
{
    /// <summary>
    /// The limit on redirects. Each retry needs a newer map, and adding a cluster creates at most one version per existing cluster.
    /// </summary>
    public const int MaxAttempts = 4 * JournalMap.MaxClusters;

    private static readonly TimeSpan s_mapRefreshDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile JournalTopology? _topology;
    private Task? _searching;
    private bool _isRefreshingMap;

    public JournalRouter(ClusterConnections connections, PersistenceKeys keys)
    {
        Connections = connections;
        Keys = keys;
        MapMonitor = new(this);

        // With a single configured cluster, nothing needs to be read first, because it rejects unrouted requests once a map exists.
        if (connections.Names.SequenceEqual([JournalMap.FirstClusterName])) _topology = CreateSingleClusterTopology();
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

    public ClusterConnections Connections { get; }

    /// <summary>The cached map with its clusters, or null until the initial lookup has finished.</summary>
    public JournalTopology? Topology => _topology;

    public static QuorumException TooManyChanges() =>
        new(QuorumError.Overloaded, $"the clusters have redirected this request {MaxAttempts} times. Check `aq journal clusters`");

    public ValueTask<JournalTopology> GetTopologyAsync(CancellationToken cancellationToken) =>
        _topology is { } topology ? new(topology) : new(WaitForSearchAsync(cancellationToken));

    /// <summary>
    /// Runs <paramref name="work"/> with the current map, and retries it whenever it throws <see cref="StaleRouteException"/>.
    /// </summary>
    public async Task<T> RunAsync<T>(Func<JournalTopology, Task<T>> work, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            try
            {
                return await work(await GetTopologyAsync(cancellationToken).AnyContext()).AnyContext();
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
    /// <paramref name="topology"/>. The read bypasses the request queue unless a <paramref name="store"/> is given.
    /// </summary>
    public async Task ConfirmAsync(
        JournalTopology topology, JournalClusterClient cluster, CancellationToken cancellationToken, QuorumStore? store = null)
    {
        var found = await cluster.ReadAssignmentAsync(cancellationToken, store).AnyContext();
        await ConfirmAsync(topology, cluster, found, cancellationToken).AnyContext();
    }

    /// <summary>Validates reads like the other overload, using a response that already includes the assignment.</summary>
    public async Task ConfirmAsync(
        JournalTopology topology, JournalClusterClient cluster, RangeResponse found, CancellationToken cancellationToken)
    {
        if ((await VerifyAsync(cluster, found, cancellationToken).AnyContext())?.Version > topology.Version)
            throw new StaleRouteException();
    }

    /// <summary>
    /// Reads a cluster's assignment, and adopts the cluster's map if that is newer. Throws if the cluster must not be used.
    /// The read bypasses the request queue unless a <paramref name="store"/> is given.
    /// </summary>
    public async Task<SliceAssignment?> VerifyAsync(
        JournalClusterClient cluster, CancellationToken cancellationToken, QuorumStore? store = null)
    {
        var found = await cluster.ReadAssignmentAsync(cancellationToken, store).AnyContext();
        return await VerifyAsync(cluster, found, cancellationToken).AnyContext();
    }

    /// <summary>Verifies a cluster like the other overload, using a response that already includes the assignment.</summary>
    public async Task<SliceAssignment?> VerifyAsync(JournalClusterClient cluster, RangeResponse found, CancellationToken cancellationToken)
    {
        try
        {
            var assignment = cluster.FindAssignment(found);

            // The assignment records the Raft cluster ID under which it was written, and a restore changes that ID.
            var isRestored = assignment is not null && assignment.RaftId != cluster.GetRaftClusterId(found);
            await RefreshMapAsync(cluster, assignment, adoptsMap: !isRestored || AcceptsAnyMap, cancellationToken).AnyContext();

            // A restored cluster is tolerated only while a tool with AcceptsAnyMap makes its first contact, before it has a map.
            if (isRestored && (cluster.HasMap || !AcceptsAnyMap)) throw ClusterErrors.Restored(cluster);
            if (await cluster.Replacement.IsReplacedAsync(assignment, cancellationToken).AnyContext())
                throw ClusterErrors.Replaced(cluster);
            return cluster.HasMap ? cluster.VerifiedAssignment = assignment ?? throw ClusterErrors.NoAssignment(cluster) : assignment;
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            ScheduleMapRefresh();
            throw;
        }
    }

    /// <summary>
    /// Synchronizes the map with a cluster: adopts the cluster's map if it is newer, and sends it the map of <paramref name="topology"/> if
    /// it is older.
    /// </summary>
    public async Task SyncMapAsync(JournalTopology topology, JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        var assignment = await VerifyAsync(cluster, cancellationToken).AnyContext();
        if (assignment?.Version < topology.Version)
            await cluster.ChangeAsync(MapStep.Update, topology.Map!, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Like <see cref="VerifyAsync(JournalClusterClient, CancellationToken, QuorumStore)"/>, but does not reject a restored or empty
    /// cluster.
    /// </summary>
    public async Task<SliceAssignment?> RefreshMapAsync(JournalClusterClient cluster, CancellationToken cancellationToken)
    {
        var found = await cluster.ReadAssignmentAsync(cancellationToken).AnyContext();
        return await RefreshMapAsync(cluster, cluster.FindAssignment(found), adoptsMap: true, cancellationToken).AnyContext();
    }

    /// <summary>
    /// Sends a request to all clusters concurrently, and repeats that until none has revealed a newer map. Returns each cluster's error, by
    /// cluster number.
    /// </summary>
    public async Task<(JournalTopology View, QuorumException?[] Failures)> PollAllAsync(
        Func<JournalClusterClient, Task> request, CancellationToken cancellationToken)
    {
        while (true)
        {
            var topology = await GetTopologyAsync(cancellationToken).AnyContext();
            var failures = await Task.WhenAll(topology.Clusters.Select(TryAsync)).AnyContext();
            if (topology == _topology) return (topology, failures);
        }

        async Task<QuorumException?> TryAsync(JournalClusterClient cluster)
        {
            try
            {
                await request(cluster).AnyContext();
                return null;
            }
            catch (QuorumException e)
            {
                return e;
            }
        }
    }

    /// <summary>Verifies all clusters, and returns the newest map. Throws if any cluster cannot be used.</summary>
    public async Task<JournalTopology> RequireAllAsync(CancellationToken cancellationToken)
    {
        var (topology, failures) = await PollAllAsync(cluster => VerifyAsync(cluster, cancellationToken), cancellationToken).AnyContext();
        return Array.Find(failures, failure => failure is not null) is { } first ? throw first : topology;
    }

    /// <summary>Creates the client for a cluster, which need not be in the map.</summary>
    public JournalClusterClient Open(JournalCluster entry) => new(this, entry, hasMap: true);

    /// <summary>Replaces the cached map if <paramref name="map"/> is newer.</summary>
    public Task AdoptAsync(JournalMap map)
    {
        JournalTopology? previous;
        lock (_gate)
        {
            previous = _topology;
            if (map.Version <= previous?.Version) return Task.CompletedTask;
            var clusters = map.Clusters.Select(entry => previous?.Clusters.FirstOrDefault(known => known.MapEntry == entry) ?? Open(entry));
            _topology = new(map, [.. clusters]);
        }

        return previous?.MarkOutdatedAsync() ?? Task.CompletedTask;
    }

    /// <summary>
    /// Creates the topology of a journal on a single cluster: no map, and one client whose cluster has no ID (zero) and no recorded
    /// endpoints.
    /// </summary>
    private JournalTopology CreateSingleClusterTopology() => new(null, [new(this, new(0, JournalMap.FirstClusterName, ""), hasMap: false)]);

    /// <summary>
    /// Polls all clusters for a newer map in the background, unless a poll is already running. A failing cluster may have moved to other
    /// endpoints.
    /// </summary>
    public void ScheduleMapRefresh()
    {
        if (_topology is not { Map: not null } topology || Interlocked.Exchange(ref _isRefreshingMap, true)) return;
        _ = Scheduler.Run(async () =>
        {
            await Task.Delay(s_mapRefreshDelay, Scheduler.Time).AnyContext();
            Task polling = Task.WhenAll(topology.Clusters.Select(cluster => VerifyAsync(cluster, CancellationToken.None)));
            await polling.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _isRefreshingMap, false);
        });
    }

    private async Task<SliceAssignment?> RefreshMapAsync(
        JournalClusterClient cluster, SliceAssignment? assignment, bool adoptsMap, CancellationToken cancellationToken)
    {
        if (assignment is null) return null;
        var known = _topology!.Map;
        if (known is not null && assignment.JournalId != known.JournalId) throw ClusterErrors.OtherJournal(cluster);
        if (adoptsMap && assignment.Version > (known?.Version ?? 0))
        {
            var map = await cluster.ReadMapAsync(cancellationToken).AnyContext();
            await AdoptAsync(map?.JournalId == assignment.JournalId ? map : throw ClusterErrors.NoAssignment(cluster)).AnyContext();
        }

        return !cluster.HasMap || assignment.Id == cluster.MapEntry.Id
            ? assignment
            : throw ClusterErrors.Swapped(cluster, _topology.Map!, assignment);
    }

    private async Task<JournalTopology> WaitForSearchAsync(CancellationToken cancellationToken)
    {
        Task searching;
        lock (_gate)
        {
            if (_searching is null or { IsFaulted: true }) _searching = Scheduler.Run(SearchAsync);
            searching = _searching;
        }

        await searching.WaitAsync(cancellationToken).AnyContext();
        return _topology!;
    }

    private async Task SearchAsync()
    {
        // The clusters' IDs and recorded endpoints are unknown until the map is found, so open them by name alone.
        List<JournalClusterClient> named = [.. Connections.Names.Select(name => Open(new(0, name, "")))];
        if (await MapSearch.FindAsync(named, AcceptsAnyMap).AnyContext() is { } map) await AdoptAsync(map).AnyContext();
        else _topology = CreateSingleClusterTopology();
    }
}
