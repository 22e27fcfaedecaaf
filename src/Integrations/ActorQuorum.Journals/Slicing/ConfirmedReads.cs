using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads from one cluster of a journal, and guarantees that the response came from the expected cluster while its share (its identity and
/// slice assignment) was still the one that the caller routed by.
/// </summary>
/// <remarks>
/// A cluster with feature level 10 or higher checks this itself, because each request carries a token that identifies the expected share.
/// For an older cluster, the share is read again after each read.
/// <para>The journal's map assigns slices (hash partitions of the persistence IDs) to clusters. A view (<c>JournalView</c>) is one version
/// of the map, and has a client for each cluster, called a part (<c>JournalPart</c>). Throwing <c>StaleRouteException</c> makes the router
/// retry the operation with the newest map.</para>
/// </remarks>
internal sealed class ConfirmedReads
{
    private readonly JournalRouter _router;
    private readonly JournalPart _part;
    private readonly QuorumStore _store;

    private ConfirmedReads(JournalRouter router, JournalPart part, QuorumStore store, JournalShare? share)
    {
        _router = router;
        _part = part;
        _store = store;
        Share = share;
        Reader = new(store) { Send = share is null ? null : SendAsync };
    }

    /// <summary>
    /// The share that all reads are checked against. Null for a journal on a single cluster, which rejects these reads by itself once it
    /// has become part of several.
    /// </summary>
    public JournalShare? Share { get; }

    /// <summary>The reader, which throws <see cref="StaleRouteException"/> if the share has changed.</summary>
    public StoreReader Reader { get; }

    public static async ValueTask<ConfirmedReads> OpenAsync(
        JournalRouter router, JournalView view, JournalPart part, bool isUrgent, CancellationToken cancellationToken)
    {
        var store = part.GetStore(isUrgent);
        var share = part.IsMapped ? part.Share ?? await ReadShareAsync(router, part, store, cancellationToken).AnyContext() : null;
        return share?.Version > view.Version ? throw new StaleRouteException() : new(router, part, store, share);
    }

    /// <summary>
    /// Whether the ID's slice is settled: this cluster has received the records of all its IDs from the slice's former owners, so that
    /// those need not be consulted. A journal on a single cluster is always settled.
    /// </summary>
    public bool IsSettled(KeyName id) => Share?.IsSettled(Slices.Of(id)) ?? true;

    public async Task<IdRecord> ReadRecordAsync(KeyName id, CancellationToken cancellationToken) =>
        IdRecord.Decode((await Reader.GetAsync(_part.Keys.Head(id), cancellationToken).AnyContext()).Entry);

    private static async Task<JournalShare?> ReadShareAsync(
        JournalRouter router, JournalPart part, QuorumStore store, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(store, cancellationToken).AnyContext();
        return await router.VerifyAsync(part, found, cancellationToken).AnyContext();
    }

    private async Task<(RangeResponse Response, long Revision)> SendAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        var share = Share!;

        // The cluster checks tokens if its share has a list of settled slices, because the same feature level introduced both. The token
        // travels in the request's revision field.
        var isCheckedByCluster = share.Settled is not null;
        if (isCheckedByCluster) request.Revision = share.Token;
        var result = await _store.RangeAsync(request, cancellationToken).AnyContext();

        // A restored cluster has the same share but a different Raft cluster ID.
        if (isCheckedByCluster && _part.GetRaftId(result.Response) == share.RaftId) return result;

        // Reading the share throws for a restored cluster. A cluster that does not check tokens must still have the same share.
        var current = await ReadShareAsync(_router, _part, _store, cancellationToken).AnyContext();
        return !isCheckedByCluster && current?.Token == share.Token ? result : throw new StaleRouteException();
    }
}
