using ActorQuorum.Etcd;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>One cluster of a journal. The classes that work on a single cluster use its stores.</summary>
internal sealed class JournalPart
{
    private readonly ClusterLinks _links;
    private readonly Func<JournalPart, Task> _onMisrouted;

    /// <param name="router">The journal and its connections.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="isMapped">False for the only cluster of a journal without a map.</param>
    /// <param name="onMisrouted">Finds out why the cluster has refused a request for its map.</param>
    /// <param name="onUnanswered">Called when the cluster does not answer.</param>
    public JournalPart(
        JournalRouter router, JournalCluster cluster, bool isMapped, Func<JournalPart, Task> onMisrouted, Action onUnanswered)
    {
        _links = router.Links;
        _onMisrouted = onMisrouted;
        Keys = router.Keys;
        Cluster = cluster;
        IsMapped = isMapped;
        Replacement = new(router, this);
        Urgent = Open(isUrgent: true);
        Other = Open(isUrgent: false);
        Unqueued = Open(isUrgent: null);

        QuorumStore Open(bool? isUrgent) => new(new PartGateway(cluster.Name, isMapped, () => Connect(isUrgent), () => onMisrouted(this))
        {
            Outage = isMapped && isUrgent == true ? new(() => ReadShareAsync(Unqueued!, CancellationToken.None)) : null,
            Unanswered = onUnanswered,
            Replacement = isMapped && isUrgent is not null ? Replacement : null,
        });
    }

    public PersistenceKeys Keys { get; }

    public JournalCluster Cluster { get; }

    public string Name => Cluster.Name;

    public bool IsMapped { get; }

    public ReplacementCheck Replacement { get; }

    /// <summary>For writes and recoveries, during which an actor stands still.</summary>
    public QuorumStore Urgent { get; }

    public QuorumStore Other { get; }

    /// <summary>Each live query reads the same few keys after each change.</summary>
    public SharedRead SharedEnd => field ??= new(Other, JournalQueries.GetEnd(Keys));

    /// <summary>For health checks and changes of the map, which must not wait behind a burst.</summary>
    public QuorumStore Unqueued { get; }

    /// <summary>The share that has last passed the router's check, or null.</summary>
    public JournalShare? Share { get; set; }

    public QuorumStore GetStore(bool isUrgent) => isUrgent ? Urgent : Other;

    public async Task<(RangeResponse Found, long Revision)> ReadShareAsync(QuorumStore store, CancellationToken cancellationToken) =>
        await store.RangeAsync(new RangeRequest { Key = Keys.Share }, cancellationToken).AnyContext();

    /// <summary>Returns the share in an answer, or null if the cluster has none.</summary>
    public JournalShare? FindShare(RangeResponse found) => found.Kvs.FirstOrDefault(entry => entry.Key == Keys.Share) is { } stored
        ? JournalShare.Decode(stored.Key.Span, stored.Value.Span)
        : null;

    public async Task<JournalMap?> ReadMapAsync(CancellationToken cancellationToken) =>
        (await new StoreReader(Unqueued).GetAsync(Keys.Map, cancellationToken).AnyContext()).Entry is { } stored
            ? JournalMap.Decode(stored.Key.Span, stored.Value.Span)
            : null;

    public async Task<bool> HasDataAsync(CancellationToken cancellationToken) =>
        await new StoreReader(Unqueued).FindFirstAsync(Keys.Data, cancellationToken).AnyContext() is not null;

    /// <summary>Returns the id of the Raft cluster that gave an answer.</summary>
    public long GetRaftId(RangeResponse found) => (long)(found.Header?.ClusterId ?? Unqueued.Gateway.ClusterId);

    /// <summary>Sends one step. Read the share to see its effect.</summary>
    public async Task ChangeAsync(MapStep step, JournalMap map, CancellationToken cancellationToken)
    {
        var request = new MapChange(Keys, step, Cluster.Id, map).Encode();
        if (await Unqueued.TrySendAsync(Commands.CommandKind.MapJournal, request, cancellationToken).AnyContext() is null)
            throw CommandSender.LacksClusters($"cluster '{Name}'");
    }

    /// <summary>Sends one step. Returns null if the cluster is below the feature level of records.</summary>
    /// <exception cref="StaleRouteException">The cluster has a newer map.</exception>
    public async Task<ChangeResult?> TryChangeAsync(IJournalStep step, CancellationToken cancellationToken)
    {
        var request = new JournalChange(Keys, IsMapped ? Cluster.Id : 0, step).Encode();
        if (await Other.TrySendAsync(Commands.CommandKind.ChangeJournal, request, cancellationToken).AnyContext() is not { } answer)
            return null;
        if ((ChangeResult)answer.Span[0] != ChangeResult.OtherCluster) return (ChangeResult)answer.Span[0];
        await _onMisrouted(this).AnyContext();
        throw new StaleRouteException();
    }

    private IStoreGateway Connect(bool? isUrgent)
    {
        var (store, queue) = _links.Get(Cluster);
        return (isUrgent is { } urgent ? queue.Open(store, urgent) : store).Gateway;
    }
}
