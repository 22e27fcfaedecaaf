using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Lists and measures the contents of a journal across all its clusters, for the operator commands and exports, by combining the results of
/// a <see cref="JournalBrowser"/> for each cluster.
/// </summary>
/// <remarks>
/// The journal's map assigns slices (hash partitions of the persistence IDs) to clusters. A view (<c>JournalView</c>) is one version of the
/// map, and has a client for each cluster, called a part (<c>JournalPart</c>). An ID moves when its slice is reassigned to another cluster,
/// its new owner. Its stored events stay in the former owner.
/// </remarks>
internal sealed class SlicedBrowser(JournalRouter router)
{
    /// <summary>Lists the persistence IDs that have snapshots. An ID can appear once per cluster.</summary>
    public async IAsyncEnumerable<KeyName> ListSnapshotIdsAsync()
    {
        foreach (var part in (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Parts)
            await foreach (var id in Open(part).ListSnapshotIdsAsync().AnyContext())
                yield return id;
    }

    /// <summary>
    /// Lists the persistence IDs that have moved to a later cluster. Their original cluster no longer lists them if a restore has lost
    /// their events.
    /// </summary>
    public async IAsyncEnumerable<KeyName> ListMovedIdsAsync()
    {
        foreach (var part in (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Parts.Skip(1))
            await foreach (var id in Open(part).ListMovedIdsAsync().AnyContext())
                yield return id;
    }

    public Task<IdSummary> SummarizeAsync(string persistenceId) => router.RunAsync(
        async view =>
        {
            var sum = new IdSummary(persistenceId, 0, 0, 0);
            foreach (var part in view.GetChain(KeyName.Of(persistenceId)))
            {
                var (_, highest, writes, snapshots) = await Open(part).SummarizeAsync(persistenceId).AnyContext();
                await router.ConfirmAsync(view, part, CancellationToken.None).AnyContext();

                // The chain lists the ID's current cluster first, so the first nonzero sequence number is the highest.
                sum = new(persistenceId, sum.Highest > 0 ? sum.Highest : highest, sum.Writes + writes, sum.Snapshots + snapshots);
            }

            return sum;
        },
        CancellationToken.None);

    /// <inheritdoc cref="JournalBrowser.MeasureAsync"/>
    public async Task<(long Count, long SizeBytes)> MeasureAsync(char kind, KeyName id)
    {
        // An empty ID measures the whole journal. Otherwise only the clusters that have owned the ID (its chain) are read.
        var parts = id.Span.IsEmpty
            ? (await router.RequireAllAsync(CancellationToken.None).AnyContext()).Parts
            : (await router.GetViewAsync(CancellationToken.None).AnyContext()).GetChain(id);
        var sizes = await Task.WhenAll(parts.Select(part => Open(part).MeasureAsync(kind, id))).AnyContext();
        return (sizes.Sum(size => size.Count), sizes.Sum(size => size.SizeBytes));
    }

    private JournalBrowser Open(JournalPart part) => new(new(part.NonUrgent), router.Keys);
}
