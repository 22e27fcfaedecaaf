using System.Globalization;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.GenericHost;

/// <summary>Implements <see cref="LeaderTerm.StillHeld"/> for one Raft term, whose leader services have no lock.</summary>
/// <remarks>
/// A transaction cannot compare the Raft term, so it compares the revision of a marker key that holds the term.
/// <list type="number">
/// <item>The first transaction that uses the condition writes the marker, so other applications never have the key.</item>
/// <item>Before a leader starts a service, it deletes the marker of any other term, which makes that term's conditions false.</item>
/// <item>
/// A leader relies on a marker only if its node is still in the same term after it has read the marker. The marker was then committed
/// before any later election, so the next leader finds it. A deposed leader's delayed write can create a marker, but nobody relies on it.
/// </item>
/// </list>
/// </remarks>
internal sealed class RaftTermFence(IQuorumNode node, long term)
{
    private static readonly Bytes s_key = "actorquorum/leader-term";

    private readonly QuorumStore _store = new(node);
    private readonly Bytes _value = term.ToString(CultureInfo.InvariantCulture);
    private Compare? _compare;

    public StoreCondition Condition => new(s_key.ToByteString(), ResolveAsync);

    public Task DeleteOtherMarkerAsync(CancellationToken cancellationToken) => ReplaceMarkerAsync(createsOwn: false, cancellationToken);

    /// <summary>Always returns the same comparison, so that a retry with an idempotency key sends the same request.</summary>
    private async Task<Compare> ResolveAsync(CancellationToken cancellationToken)
    {
        if (_compare is { } known) return known;
        var marker = await ReplaceMarkerAsync(createsOwn: true, cancellationToken).AnyContext();
        var key = s_key.ToByteString();
        var compare = marker is null ? StoreCondition.Never(key) : StoreCondition.ModifiedAt(key, marker.ModRevision);
        return Interlocked.CompareExchange(ref _compare, compare, null) ?? compare;
    }

    /// <returns>This term's marker, or null if it has none or the term is over.</returns>
    private async Task<StoreEntry?> ReplaceMarkerAsync(bool createsOwn, CancellationToken cancellationToken)
    {
        while (true)
        {
            var marker = await _store.GetAsync(s_key, cancellationToken: cancellationToken).AnyContext();
            if (node.Status.Term != term || (marker is null && !createsOwn)) return null;
            if (marker?.Value == _value) return marker;
            var replacement = new StoreTransaction().WhenUnchanged(s_key, marker?.ModRevision ?? 0);
            await _store.CommitAsync(createsOwn ? replacement.Put(s_key, _value) : replacement.Delete(s_key), cancellationToken)
                .AnyContext();
        }
    }
}
