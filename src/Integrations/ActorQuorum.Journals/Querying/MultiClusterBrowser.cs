using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Lists and measures the contents of a journal across all its clusters, for the operator commands and exports, by combining the results of
/// a <see cref="JournalBrowser"/> for each cluster.
/// </summary>
internal sealed class MultiClusterBrowser(JournalRouter router)
{
    /// <summary>Lists the persistence IDs that have snapshots. An ID can appear once per cluster.</summary>
    public async IAsyncEnumerable<KeyName> ListSnapshotIdsAsync()
    {
        foreach (var cluster in (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Clusters)
            await foreach (var id in Open(cluster).ListSnapshotIdsAsync().AnyContext())
                yield return id;
    }

    /// <summary>
    /// Lists the persistence IDs that have moved to a later cluster. Their original cluster no longer lists them if a restore has lost
    /// their events.
    /// </summary>
    public async IAsyncEnumerable<KeyName> ListMovedIdsAsync()
    {
        foreach (var cluster in (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Clusters.Skip(1))
            await foreach (var id in Open(cluster).ListMovedIdsAsync().AnyContext())
                yield return id;
    }

    public Task<IdSummary> SummarizeAsync(string persistenceId) => router.RunAsync(
        async topology =>
        {
            var sum = new IdSummary(persistenceId, 0, 0, 0);
            var id = KeyName.Of(persistenceId);
            foreach (var cluster in topology.GetOwnerHistory(id))
            {
                var (head, _) = await cluster.Reader.GetAsync(router.Keys.Head(id), default).AnyContext();
                var writes = await cluster.Reader.CountAsync(router.Keys.GetRange('e', id.Span), default).AnyContext();
                var highest = Head.Decode(head);
                var snapshots = await cluster.Reader.CountAsync(router.Keys.GetRange('s', id.Span), default).AnyContext();

                // The only cluster of a journal without a map has already checked the reads itself.
                if (cluster.HasMap) await router.ConfirmAsync(topology, cluster, CancellationToken.None, cluster.UrgentStore).AnyContext();

                // The ID's current owner comes first, so the first nonzero sequence number is the highest.
                sum = new(persistenceId, sum.Highest > 0 ? sum.Highest : highest, sum.Writes + writes, sum.Snapshots + snapshots);
            }

            return sum;
        },
        CancellationToken.None);

    /// <inheritdoc cref="JournalBrowser.MeasureAsync"/>
    public async Task<(long Count, long SizeBytes)> MeasureAsync(char kind, KeyName id)
    {
        // An empty ID measures the whole journal. Otherwise only the clusters that have owned the ID are read.
        var clusters = id.Span.IsEmpty
            ? (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Clusters
            : (await router.GetTopologyAsync(CancellationToken.None).AnyContext()).GetOwnerHistory(id);
        var sizes = await Task.WhenAll(clusters.Select(cluster => Open(cluster).MeasureAsync(kind, id))).AnyContext();
        return (sizes.Sum(size => size.Count), sizes.Sum(size => size.SizeBytes));
    }

    private JournalBrowser Open(JournalClusterClient cluster) => new(cluster.Reader, router.Keys);
}
