using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// The client for one cluster of a journal, which is called a part because the journal can be sharded across several clusters.
/// </summary>
/// <remarks>
/// It offers the cluster's store at three priorities, and reads and updates two keys that a cluster of a sharded journal stores:
/// <list type="bullet">
/// <item>The map assigns slices (hash partitions of the persistence IDs) to clusters. Every cluster has a copy.</item>
/// <item>The share holds this cluster's own identity, its slices and its map version.</item>
/// </list>
/// </remarks>
internal sealed class JournalPart
{
    private readonly ClusterConnections _connections;
    private readonly Func<JournalPart, Task> _onMisrouted;

    /// <summary>Creates the client. It connects on first use.</summary>
    /// <param name="router">The journal and its connections.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="isMapped">False for the only cluster of a journal that has no map.</param>
    /// <param name="onMisrouted">Refreshes the map after the cluster has rejected a request as misrouted.</param>
    /// <param name="onNoResponse">Called when the cluster does not respond.</param>
    public JournalPart(
        JournalRouter router, JournalCluster cluster, bool isMapped, Func<JournalPart, Task> onMisrouted, Action onNoResponse)
    {
        _connections = router.Connections;
        _onMisrouted = onMisrouted;
        Keys = router.Keys;
        Cluster = cluster;
        IsMapped = isMapped;
        Replacement = new(router, this);
        Urgent = Open(isUrgent: true);
        NonUrgent = Open(isUrgent: false);
        Unqueued = Open(isUrgent: null);

        // An isUrgent of null opens the store without a queue. The circuit breaker (Outage) and the replacement check send their own
        // requests through that store, so it has neither of them.
        QuorumStore Open(bool? isUrgent) =>
            new(new JournalClusterGateway(cluster.Name, isMapped, () => Connect(isUrgent), () => onMisrouted(this))
        {
            Outage = isMapped && isUrgent == true ? new(() => ReadShareAsync(Unqueued!, CancellationToken.None)) : null,
            OnNoResponse = onNoResponse,
            Replacement = isMapped && isUrgent is not null ? Replacement : null,
        });
    }

    public PersistenceKeys Keys { get; }

    public JournalCluster Cluster { get; }

    public string Name => Cluster.Name;

    /// <summary>Whether the journal has a map, which it gets when a second cluster is added.</summary>
    public bool IsMapped { get; }

    /// <summary>Detects that this client has reached an old instance of the cluster, which a restored one has replaced.</summary>
    public ReplacementCheck Replacement { get; }

    /// <summary>The store for writes and recoveries, which block an actor and therefore have their own queue.</summary>
    public QuorumStore Urgent { get; }

    /// <summary>The store for all other queued requests, such as queries, snapshots and deletes.</summary>
    public QuorumStore NonUrgent { get; }

    /// <summary>Coalesces the reads of the journal's metadata, which every live query repeats after each change.</summary>
    public CoalescedRead SharedMetadataRead => field ??= new(NonUrgent, JournalMetadata.GetRange(Keys));

    /// <summary>The store for health checks and changes of the map, which must not wait behind a burst of requests.</summary>
    public QuorumStore Unqueued { get; }

    /// <summary>The share that the router has last verified, or null.</summary>
    public JournalShare? Share { get; set; }

    public QuorumStore GetStore(bool isUrgent) => isUrgent ? Urgent : NonUrgent;

    public async Task<(RangeResponse Found, long Revision)> ReadShareAsync(QuorumStore store, CancellationToken cancellationToken) =>
        await store.RangeAsync(new RangeRequest { Key = Keys.Share }, cancellationToken).AnyContext();

    /// <summary>Returns the share in a response, or null if the cluster has none.</summary>
    public JournalShare? FindShare(RangeResponse found) => found.Kvs.FirstOrDefault(entry => entry.Key == Keys.Share) is { } stored
        ? JournalShare.Decode(stored.Key.Span, stored.Value.Span)
        : null;

    public async Task<JournalMap?> ReadMapAsync(CancellationToken cancellationToken) =>
        (await new StoreReader(Unqueued).GetAsync(Keys.Map, cancellationToken).AnyContext()).Entry is { } stored
            ? JournalMap.Decode(stored.Key.Span, stored.Value.Span)
            : null;

    public async Task<bool> HasDataAsync(CancellationToken cancellationToken) =>
        await new StoreReader(Unqueued).FindFirstAsync(Keys.Data, cancellationToken).AnyContext() is not null;

    /// <summary>Returns the ID of the Raft cluster that sent a response. A restore changes this ID.</summary>
    public long GetRaftId(RangeResponse found) => (long)(found.Header?.ClusterId ?? Unqueued.Gateway.ClusterId);

    /// <summary>Sends a change of the map. Read the share afterwards to see whether it took effect.</summary>
    public async Task ChangeAsync(MapStep step, JournalMap map, CancellationToken cancellationToken)
    {
        var request = new MapChange(Keys, step, Cluster.Id, map).Encode();
        await Unqueued.ExecuteAsync(Commands.CommandKind.MapJournal, request, cancellationToken).AnyContext();
    }

    /// <summary>Sends a change to the state of a persistence ID or projection.</summary>
    /// <exception cref="StaleRouteException">The cluster has a newer map.</exception>
    public async Task<ChangeResult> ChangeAsync(IJournalStep step, CancellationToken cancellationToken)
    {
        var request = new JournalChange(Keys, IsMapped ? Cluster.Id : 0, step).Encode();
        var response = await NonUrgent.ExecuteAsync(Commands.CommandKind.ChangeJournal, request, cancellationToken).AnyContext();
        if ((ChangeResult)response.Span[0] != ChangeResult.OtherCluster) return (ChangeResult)response.Span[0];
        await _onMisrouted(this).AnyContext();
        throw new StaleRouteException();
    }

    private IStoreGateway Connect(bool? isUrgent)
    {
        var (store, queue) = _connections.Get(Cluster);
        return (isUrgent is { } urgent ? queue.Open(store, urgent) : store).Gateway;
    }
}
