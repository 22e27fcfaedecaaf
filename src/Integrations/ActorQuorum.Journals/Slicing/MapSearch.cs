using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Looks up a journal's map (the list of its clusters and their slices) in the configured clusters, when a <see cref="JournalRouter"/>
/// starts. One copy of the map is enough, so a cluster that is down delays the start only briefly. Concluding that there is no map needs a
/// response from every cluster, because the first one may have been emptied.
/// </summary>
internal static class MapSearch
{
    /// <summary>How long to wait for the other clusters after the first map is found, in case they contradict it.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(1);

    /// <summary>Returns the newest map, or null for a journal on a single cluster.</summary>
    /// <param name="clusters">The clients of the configured clusters.</param>
    /// <param name="acceptsAnyMap">
    /// Whether to also accept the map of a restored cluster, or of another cluster if the first has none.
    /// </param>
    public static async Task<JournalMap?> FindAsync(List<JournalClusterClient> clusters, bool acceptsAnyMap)
    {
        var reads = clusters.ConvertAll(cluster => ReadAsync(cluster, acceptsAnyMap));
        var waiting = reads.ToList();
        while (waiting.Count > 0 && !reads.Exists(HasMap)) waiting.Remove(await Task.WhenAny(waiting).AnyContext());
        await ((Task)Task.WhenAll(waiting)).WaitAsync(s_grace, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        List<ClusterResult> results = [];
        foreach (var read in reads.Where(read => read.IsCompleted)) results.Add(await read.AnyContext());
        if (results.Find(result => result.Map is not null) is not { Map: { } map })
        {
            if (results.Find(result => result.Failure is not null) is { Failure: { } failure }) throw failure;
            return results.Find(result => result.HasStrayData) is { } stray ? throw ClusterErrors.ForeignData(stray.Cluster) : null;
        }

        // The journal's original cluster (the first) must have a map if any other has one, because it gets the map before them. Its
        // response can be older than theirs, so read it again if it had none.
        if (results.Find(result => result is { Cluster.Name: JournalMap.FirstClusterName, Failure: null }) is { } first)
        {
            var own = first.Map ?? await first.Cluster.ReadMapAsync(CancellationToken.None).AnyContext();
            map = own ?? (acceptsAnyMap ? map : throw ClusterErrors.NoAssignment(first.Cluster));
        }

        return results.Find(result => result.Map is { } other && other.JournalId != map.JournalId) is { } foreign
            ? throw ClusterErrors.OtherJournal(foreign.Cluster)
            : results.Select(result => result.Map ?? map).MaxBy(found => found.Version);

        static bool HasMap(Task<ClusterResult> read) => read is { IsCompletedSuccessfully: true, Result.Map: not null };
    }

    /// <summary>
    /// Reads one cluster. It checks for data before it reads the map, because a joining cluster gets its map before any data, so data
    /// without a map is then certainly foreign.
    /// </summary>
    private static async Task<ClusterResult> ReadAsync(JournalClusterClient cluster, bool acceptsAnyMap)
    {
        try
        {
            var hasData = cluster.Name != JournalMap.FirstClusterName && await cluster.HasDataAsync(CancellationToken.None).AnyContext();
            var map = await cluster.ReadMapAsync(CancellationToken.None).AnyContext();
            if (map is null || acceptsAnyMap) return new(cluster, map, hasData, Failure: null);
            var found = await cluster.ReadAssignmentAsync(CancellationToken.None).AnyContext();
            if (cluster.FindValidAssignment(found) is null) throw ClusterErrors.Restored(cluster);
            return new(cluster, map, hasData, Failure: null);
        }
        catch (QuorumException e)
        {
            return new(cluster, Map: null, HasStrayData: false, e);
        }
    }

    /// <summary>
    /// What one cluster returned. <c>HasStrayData</c> matters only without a map: a cluster other than the first then holds journal data
    /// that it should not have.
    /// </summary>
    private sealed record ClusterResult(JournalClusterClient Cluster, JournalMap? Map, bool HasStrayData, QuorumException? Failure);
}
