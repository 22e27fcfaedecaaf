using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Finds the starting position, across all clusters of a journal, for a query that begins a number of events before the end or at a point
/// in time.
/// </summary>
/// <param name="topology">The map of the journal's clusters.</param>
/// <param name="slices">The slices (hash partitions of the persistence IDs) that the query reads.</param>
/// <param name="open">Creates the non-live queries of a cluster.</param>
internal sealed class IndexStart(JournalTopology topology, SliceRange slices, Func<JournalClusterClient, JournalQueries> open)
{
    private readonly List<int> _clusters = topology.FindClusterIndexes(slices);

    /// <summary>
    /// Returns the position before the last <paramref name="count"/> events. It takes that many from each cluster, and then skips the
    /// oldest by timestamp until <paramref name="count"/> remain.
    /// </summary>
    public async Task<JournalPosition> FromEndAsync(string? tag, int count, CancellationToken cancellationToken)
    {
        var position = JournalPosition.Start.For(slices);
        List<(int Cluster, Queue<(long Offset, long Ticks)> Events)> tails = [];
        foreach (var clusterIndex in _clusters)
        {
            var queries = open(topology.Clusters[clusterIndex]);
            position = position.With(clusterIndex, await queries.Lookup.FindFromEndAsync(tag, count, cancellationToken).AnyContext());
            if (_clusters.Count == 1) return position;
            var events = new Queue<(long, long)>();
            await foreach (var page in queries.ByTagAsync(tag, position.GetOffset(clusterIndex), cancellationToken).AnyContext())
                foreach (var found in page.Take(count - events.Count))
                    events.Enqueue((found.Offset, found.Event.Timestamp));
            tails.Add((clusterIndex, events));
        }

        for (var surplus = tails.Sum(tail => (long)tail.Events.Count) - count; surplus > 0; surplus--)
        {
            var (clusterIndex, events) = tails.Where(tail => tail.Events.Count > 0).MinBy(tail => tail.Events.Peek().Ticks);
            position = position.With(clusterIndex, events.Dequeue().Offset);
        }

        return position;
    }

    /// <summary>
    /// Returns the position after each cluster's events that are older than <paramref name="ticks"/>. With a single cluster it returns the
    /// start, and the query skips those events itself.
    /// </summary>
    public async Task<JournalPosition> AtAsync(string? tag, long ticks, CancellationToken cancellationToken)
    {
        var position = JournalPosition.Start.For(slices);

        // Send one request anyway, because a client learns that the journal has gained clusters only from a response.
        if (topology.Map is null) await open(topology.Clusters[0]).Metadata.ReadOffsetsAsync(cancellationToken).AnyContext();
        foreach (var clusterIndex in topology.Map is null ? [] : _clusters)
        {
            await foreach (var page in open(topology.Clusters[clusterIndex]).ByTagAsync(tag, 0, cancellationToken).AnyContext())
            {
                var earlier = page.TakeWhile(found => found.Event.Timestamp < ticks && found.Event.Corruption is null).ToList();
                if (earlier is [.., var last]) position = position.With(clusterIndex, last.Offset);
                if (earlier.Count < page.Count()) break;
            }
        }

        return position;
    }
}
