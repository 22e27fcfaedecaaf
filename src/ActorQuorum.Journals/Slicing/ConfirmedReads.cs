using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads from one cluster, and makes sure that it was the right one, with no newer map than the view. All reads see the same
/// <see cref="Share"/>. From feature level 10, the cluster checks that itself. Otherwise a read of the share follows each read.
/// </summary>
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

    /// <summary>Null for a journal on one cluster, which refuses these reads as soon as it has a map.</summary>
    public JournalShare? Share { get; }

    /// <summary>It throws a <see cref="StaleRouteException"/> if the share has changed.</summary>
    public StoreReader Reader { get; }

    public static async ValueTask<ConfirmedReads> OpenAsync(
        JournalRouter router, JournalView view, JournalPart part, bool isUrgent, CancellationToken cancellationToken)
    {
        var store = part.GetStore(isUrgent);
        var share = part.IsMapped ? part.Share ?? await ReadShareAsync(router, part, store, cancellationToken).AnyContext() : null;
        return share?.Version > view.Version ? throw new StaleRouteException() : new(router, part, store, share);
    }

    /// <summary>Whether this cluster has the record of each id in the slice that has one in an earlier cluster.</summary>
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
        var isChecked = share.Settled is not null;
        if (isChecked) request.Revision = share.Token;
        var answer = await _store.RangeAsync(request, cancellationToken).AnyContext();

        // A restored cluster has the same share, but another Raft id.
        if (isChecked && _part.GetRaftId(answer.Response) == share.RaftId) return answer;
        var current = await ReadShareAsync(_router, _part, _store, cancellationToken).AnyContext();
        return !isChecked && current?.Token == share.Token ? answer : throw new StaleRouteException();
    }
}
