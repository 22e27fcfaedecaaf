using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>The events of a persistence ID that one cluster holds, between two inclusive sequence numbers.</summary>
internal readonly record struct EventRange(JournalClusterClient Cluster, IdRecord Record, long First, long Last);

/// <summary>Where the events of a persistence ID are stored after it has moved between clusters.</summary>
/// <remarks>
/// The ID's record in each cluster names the previous cluster and the last event that it must have. <see cref="FindAsync"/> follows these
/// links backwards from the newest record, and checks each one, which reveals events that a restore has lost.
/// </remarks>
/// <param name="Ranges">
/// The range of events in each cluster, oldest first. The search stops at a cluster that has lost all its events.
/// </param>
/// <param name="LostTo">The sequence number of the last lost event, or zero.</param>
/// <param name="Problem">Why replaying the events would give a wrong state, or null.</param>
internal sealed record EventPlacement(List<EventRange> Ranges, long LostTo = 0, QuorumException? Problem = null)
{
    /// <summary>
    /// A former owner's record that lists a delete, if that record has not been copied to the next cluster yet. Otherwise null. This state
    /// is normal while the ID is moving, so <see cref="Problem"/> then applies only to a reader that lacks the snapshot of the deleted
    /// events.
    /// </summary>
    public IdRecord? UnmovedRecord { get; init; }

    /// <summary>Whether <see cref="Problem"/> reports lost data, rather than a record that has not been copied yet.</summary>
    public bool HasLoss => Problem is not null && UnmovedRecord is null;

    /// <summary>
    /// Finds the clusters with the events from <paramref name="from"/> to <paramref name="to"/>. An earlier cluster is contacted only if it
    /// has some of them.
    /// </summary>
    public static async Task<EventPlacement> FindAsync(
        IdLocation location, long from, long to, bool isUrgent, CancellationToken cancellationToken)
    {
        var (topology, cluster, id, record) = location;
        var formerOwners = new Queue<JournalClusterClient>(
            topology.GetOwnerHistory(id).SkipWhile(other => other != location.Cluster).Skip(1));
        var placement = new EventPlacement([]);
        var knownDeletedTo = from - 1;
        while (from <= to)
        {
            knownDeletedTo = Math.Max(knownDeletedTo, record.DeletedTo);

            // Earlier is the link to the previous cluster, with the last sequence number there. It is set when the record is copied during
            // a move.
            var wasRecordMoved = record.Earlier is not null;
            var earlier = record.Earlier ?? (formerOwners.Count > 0 ? await ReadLinkFromIdListAsync().AnyContext() : null);
            var earlierHead = earlier?.Head ?? 0;
            if (earlierHead < to) placement.Ranges.Insert(0, new(cluster, record, Math.Max(from, earlierHead + 1), to));
            to = Math.Min(to, earlierHead);
            if (from > to || earlier!.Cluster == EarlierEvents.Nowhere) break;
            var consulted = await ReadPreviousRecordAsync(earlier).AnyContext();
            if (!earlier.Matches(record))
            {
                // The previous cluster's record contradicts the link, so events are lost. If that cluster was merely restored to an earlier
                // point of the same history, it still has the first events, and the search continues.
                var isBehind = record.Head < earlier.Head && (earlier with { Head = record.Head, Writer = 0 }).Matches(record);
                var hole = ClusterErrors.Hole(consulted, isBehind ? Math.Max(from, record.Head + 1) : from, to);
                if (!placement.HasLoss) placement = new(placement.Ranges, Math.Max(placement.LostTo, to), hole);
                if (!isBehind || record.Head == 0) break;
            }
            else if (record.NeedsSnapshot && record.DeletedTo > knownDeletedTo && !placement.HasLoss)
            {
                // The previous cluster has deleted events that no later cluster knows as deleted. If the record was already copied, one of
                // the later owners was restored and has lost the snapshot that replaced them. Otherwise the copy is still pending.
                var suspects = topology.GetOwnerHistory(id).TakeWhile(other => other != cluster);
                var problem = wasRecordMoved
                    ? ClusterErrors.LostReplacement(suspects, cluster)
                    : RecordErrors.MissingSnapshot(record.DeletedTo, location.Topology.GetOwner(location.Id).Name);
                placement = new(placement.Ranges, record.DeletedTo, problem) { UnmovedRecord = wasRecordMoved ? null : record };
            }
        }

        return placement;

        // For a record without a link, the ID's entry in the list of IDs tells how many events precede this cluster.
        async Task<EarlierEvents?> ReadLinkFromIdListAsync()
        {
            var reads = await cluster.OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
            var (listed, _) = await reads.Reader.GetAsync(cluster.Keys.Id(id), cancellationToken).AnyContext();

            // The record and the entry in the list of IDs are created and erased together, so the ID was erased meanwhile.
            if (record.Head > 0 && listed is null) throw RecordErrors.Changed();

            // The entry does not name the earlier cluster, so Anywhere makes the search try each former owner.
            return new(EarlierEvents.Anywhere, Head.DecodeEarlier(listed));
        }

        // Moves "cluster" and "record" to the previous owner, and returns the clusters that were searched.
        async Task<List<JournalClusterClient>> ReadPreviousRecordAsync(EarlierEvents earlier)
        {
            List<JournalClusterClient> consulted = [];
            record = IdRecord.None;
            while (record is { Head: 0, IsErasing: false } && formerOwners.TryDequeue(out var former))
            {
                if (earlier.Cluster != EarlierEvents.Anywhere && earlier.Cluster != topology.Clusters.IndexOf(former)) continue;
                cluster = former;
                consulted.Add(cluster);
                var reads = await cluster.OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
                record = await reads.ReadRecordAsync(id, cancellationToken).AnyContext();
            }

            return consulted.Count > 0 ? consulted : [cluster];
        }
    }
}
