using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads from one cluster of a journal, and guarantees that the response came from the expected cluster while its slice assignment
/// was still the one that the caller routed by.
/// </summary>
/// <remarks>
/// A cluster with feature level 10 or higher checks this itself, because each request carries a token that identifies the expected
/// assignment. For an older cluster, the assignment is read again after each read.
/// </remarks>
/// <param name="router">The journal.</param>
/// <param name="cluster">The cluster.</param>
/// <param name="store">The cluster's store, at the priority of these reads.</param>
/// <param name="assignment">
/// The assignment that all reads are checked against. Null for a journal on a single cluster, which rejects these reads by itself once
/// it has become part of several.
/// </param>
internal sealed class ConfirmedReads(JournalRouter router, JournalClusterClient cluster, QuorumStore store, SliceAssignment? assignment)
{
    /// <summary>The reader, which throws <see cref="StaleRouteException"/> if the assignment has changed.</summary>
    public StoreReader Reader => field ??= new(store) { Send = assignment is null ? null : SendAsync };

    /// <summary>
    /// Whether this cluster has received all records of the ID's slice from its former owners, so that those need not be consulted.
    /// That is always true for a journal on a single cluster.
    /// </summary>
    public bool HasAllRecordsFor(KeyName id) => assignment?.IsSettled(Slices.Of(id)) ?? true;

    public async Task<IdRecord> ReadRecordAsync(KeyName id, CancellationToken cancellationToken) =>
        IdRecord.Decode((await Reader.GetAsync(cluster.Keys.Head(id), cancellationToken).AnyContext()).Entry);

    private async Task<(RangeResponse Response, long Revision)> SendAsync(RangeRequest request, CancellationToken cancellationToken)
    {
        // The cluster checks tokens if its assignment lists the completely moved slices, because the same feature level introduced both.
        // The token travels in the request's revision field.
        var isCheckedByCluster = assignment!.Settled is not null;
        if (isCheckedByCluster) request.Revision = assignment.Token;
        var result = await store.RangeAsync(request, cancellationToken).AnyContext();

        // A restored cluster has the same assignment but a different Raft cluster ID.
        if (isCheckedByCluster && cluster.GetRaftClusterId(result.Response) == assignment.RaftId) return result;

        // Reading the assignment throws for a restored cluster. A cluster that does not check tokens must still have the same assignment.
        var current = await router.VerifyAsync(cluster, cancellationToken, store).AnyContext();
        return !isCheckedByCluster && current?.Token == assignment.Token ? result : throw new StaleRouteException();
    }
}
