using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>The client for one cluster of a journal, which can be spread over several clusters.</summary>
/// <remarks>
/// It offers the cluster's store at three priorities, and reads and updates two keys that a cluster of a sharded journal stores:
/// <list type="bullet">
/// <item>The map assigns slices (hash partitions of the persistence IDs) to clusters. Every cluster has a copy.</item>
/// <item>The slice assignment (<see cref="SliceAssignment"/>) holds this cluster's own identity, its slices and its map version.</item>
/// </list>
/// </remarks>
internal sealed class JournalClusterClient
{
    private static readonly TimeSpan s_sharedVerificationAge = TimeSpan.FromMilliseconds(250);

    private readonly JournalRouter _router;
    private Task<SliceAssignment?>? _verification;
    private MonotonicTimestamp _verificationStartedAt;

    /// <summary>Creates the client. It connects on first use.</summary>
    /// <param name="router">The journal and its connections.</param>
    /// <param name="entry">The cluster.</param>
    /// <param name="hasMap">False for the only cluster of a journal that has no map.</param>
    public JournalClusterClient(JournalRouter router, JournalCluster entry, bool hasMap)
    {
        _router = router;
        OnNoResponse = router.ScheduleMapRefresh;
        MapEntry = entry;
        HasMap = hasMap;
        Replacement = new(router, this);
        UrgentStore = new(new JournalClusterGateway(router, this, isUrgent: true));
        Store = new(new JournalClusterGateway(router, this, isUrgent: false));
        UnqueuedStore = new(new JournalClusterGateway(router, this, isUrgent: null));
    }

    public PersistenceKeys Keys => _router.Keys;

    /// <summary>Called when the cluster does not respond.</summary>
    public Action OnNoResponse { get; init; }

    public JournalCluster MapEntry { get; }

    public string Name => MapEntry.Name;

    /// <summary>Whether the journal has a map, which it gets when a second cluster is added.</summary>
    public bool HasMap { get; }

    /// <summary>Detects that this client has reached an old instance of the cluster, which a restored one has replaced.</summary>
    public ReplacementCheck Replacement { get; }

    /// <summary>The store for writes and recoveries, which block an actor and therefore have their own queue.</summary>
    public QuorumStore UrgentStore { get; }

    /// <summary>The store for all other queued requests, such as queries, snapshots and deletes.</summary>
    public QuorumStore Store { get; }

    /// <summary>Coalesces the reads of the journal's metadata, which every live query repeats after each change.</summary>
    public CoalescedRead SharedMetadataRead => field ??= new(Store, JournalMetadata.GetRange(Keys));

    /// <summary>The store for health checks and changes of the map, which must not wait behind a burst of requests.</summary>
    public QuorumStore UnqueuedStore { get; }

    /// <summary>The assignment that the router has last verified, or null.</summary>
    public SliceAssignment? VerifiedAssignment { get; set; }

    /// <summary>Reads from <see cref="Store"/>.</summary>
    public StoreReader Reader => field ??= new(Store);

    public QuorumStore GetStore(bool isUrgent) => isUrgent ? UrgentStore : Store;

    /// <summary>Begins reads that are only valid while this cluster's assignment is no newer than <paramref name="topology"/>.</summary>
    public async ValueTask<ConfirmedReads> OpenReadsAsync(JournalTopology topology, bool isUrgent, CancellationToken cancellationToken)
    {
        var store = GetStore(isUrgent);
        var assignment = HasMap ? VerifiedAssignment ?? await _router.VerifyAsync(this, cancellationToken, store).AnyContext() : null;
        return assignment?.Version > topology.Version ? throw new StaleRouteException() : new(_router, this, store, assignment);
    }

    /// <summary>
    /// Verifies the cluster for a periodic poll. All polls within a quarter of a second share one read unless it has failed, so the number
    /// of reads does not depend on the number of projections. Callers that race here merely send one read each.
    /// </summary>
    public Task<SliceAssignment?> VerifySharedAsync()
    {
        if (_verificationStartedAt.IsWithin(s_sharedVerificationAge) && _verification is { IsFaulted: false } recent) return recent;
        _verification = _router.VerifyAsync(this, CancellationToken.None);
        _verificationStartedAt.SetToNow();
        return _verification;
    }

    /// <summary>Whether this cluster is known to have received all records of the ID's slice from its former owners.</summary>
    public bool HasAllRecordsFor(KeyName id) => VerifiedAssignment?.IsSettled(Slices.Of(id)) == true;

    /// <summary>Reads the key of the slice assignment, from <see cref="UnqueuedStore"/> unless another store is given.</summary>
    public async Task<RangeResponse> ReadAssignmentAsync(CancellationToken cancellationToken, QuorumStore? store = null) =>
        (await (store ?? UnqueuedStore).RangeAsync(new RangeRequest { Key = Keys.Share }, cancellationToken).AnyContext()).Response;

    /// <summary>Also returns the revision of the read, after which a watch can continue.</summary>
    public async Task<(RangeResponse Found, long Revision)> ReadAssignmentAndRevisionAsync(CancellationToken cancellationToken) =>
        await UnqueuedStore.RangeAsync(new RangeRequest { Key = Keys.Share }, cancellationToken).AnyContext();

    /// <summary>Returns the assignment in a response, or null if the cluster has none.</summary>
    public SliceAssignment? FindAssignment(RangeResponse found) => found.Kvs.FirstOrDefault(entry => entry.Key == Keys.Share) is { } stored
        ? SliceAssignment.Decode(stored.Key.Span, stored.Value.Span)
        : null;

    /// <summary>
    /// Like <see cref="FindAssignment"/>, but also returns null for a restored cluster. The assignment records the Raft cluster ID, which a
    /// restore changes.
    /// </summary>
    public SliceAssignment? FindValidAssignment(RangeResponse found) =>
        FindAssignment(found) is { } assignment && assignment.RaftId == GetRaftClusterId(found) ? assignment : null;

    public async Task<JournalMap?> ReadMapAsync(CancellationToken cancellationToken) =>
        (await new StoreReader(UnqueuedStore).GetAsync(Keys.Map, cancellationToken).AnyContext()).Entry is { } stored
            ? JournalMap.Decode(stored.Key.Span, stored.Value.Span)
            : null;

    public async Task<bool> HasDataAsync(CancellationToken cancellationToken) =>
        await new StoreReader(UnqueuedStore).FindFirstAsync(Keys.Data, cancellationToken).AnyContext() is not null;

    /// <summary>Returns the ID of the Raft cluster that sent a response. A restore changes this ID.</summary>
    public long GetRaftClusterId(RangeResponse found) => (long)(found.Header?.ClusterId ?? UnqueuedStore.Gateway.ClusterId);

    /// <summary>Sends a change of the map. Read the assignment afterwards to see whether it took effect.</summary>
    public async Task ChangeAsync(MapStep step, JournalMap map, CancellationToken cancellationToken)
    {
        var request = new MapChange(Keys, step, MapEntry.Id, map).Encode();
        await UnqueuedStore.ExecuteAsync(CommandKind.MapJournal, request, cancellationToken).AnyContext();
    }

    /// <summary>Sends a change to the state of a persistence ID or projection.</summary>
    /// <exception cref="StaleRouteException">The cluster has a newer map.</exception>
    public async Task<ChangeResult> ChangeAsync(IJournalStep step, CancellationToken cancellationToken)
    {
        var request = new JournalChange(Keys, HasMap ? MapEntry.Id : 0, step).Encode();
        var response = await Store.ExecuteAsync(CommandKind.ChangeJournal, request, cancellationToken).AnyContext();
        if ((ChangeResult)response.Span[0] != ChangeResult.OtherCluster) return (ChangeResult)response.Span[0];
        await _router.VerifyAsync(this, CancellationToken.None).AnyContext();
        throw new StaleRouteException();
    }
}
