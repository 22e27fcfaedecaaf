using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// One immutable version of a journal's map, which assigns slices (hash partitions of the persistence IDs) to clusters, together with a
/// client for each cluster. <see cref="JournalRouter"/> routes requests by it, and replaces it when it learns of a newer map.
/// </summary>
/// <param name="map">The map, or null for a journal on a single cluster.</param>
/// <param name="clusters">The clients of the clusters, by cluster number.</param>
#pragma warning disable CA1001 // The token source uses neither a wait handle nor a timer.
internal sealed class JournalTopology(JournalMap? map, ImmutableArray<JournalClusterClient> clusters)
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _outdated = new();

    public JournalMap? Map => map;

    public ImmutableArray<JournalClusterClient> Clusters => clusters;

    public long Version => map?.Version ?? 0;

    /// <summary>Cancelled when the process has learned a newer map.</summary>
    public CancellationToken Outdated => _outdated.Token;

    public JournalClusterClient GetOwner(KeyName id) => clusters[map?.GetOwner(Slices.Of(id)) ?? 0];

    /// <inheritdoc cref="JournalMap.GetOwnerHistory"/>
    public IReadOnlyList<JournalClusterClient> GetOwnerHistory(KeyName id) =>
        map is null ? clusters : [.. map.GetOwnerHistory(Slices.Of(id)).Select(clusterIndex => clusters[clusterIndex])];

    /// <summary>Returns the numbers of the clusters that can have events of <paramref name="slices"/>.</summary>
    public List<int> FindClusterIndexes(SliceRange slices) =>
        map is null ? [0]
        : [.. Enumerable.Range(slices.First, slices.Last - slices.First + 1).SelectMany(map.GetOwnerHistory).Distinct().Order()];

    public Task MarkOutdatedAsync() => _outdated.SignalAsync();
}
