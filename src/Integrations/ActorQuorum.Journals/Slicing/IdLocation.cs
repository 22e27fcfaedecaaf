using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// The newest <see cref="IdRecord"/> of a persistence ID (its highest sequence number, last writer and delete state), with the cluster that
/// holds it.
/// </summary>
/// <remarks>
/// A journal can span several clusters, and can reassign an ID to another one, its new owner. The record is normally in the current owner,
/// but stays in a former owner until it has been copied.
/// </remarks>
/// <param name="Topology">The version of the journal's map (its assignment of IDs to clusters) that the search used.</param>
/// <param name="Cluster">The client for the cluster that holds the record.</param>
/// <param name="Id">The persistence ID.</param>
/// <param name="Record">The record. Its <c>CreatedAt</c> is zero if the ID does not exist.</param>
internal sealed record IdLocation(JournalTopology Topology, JournalClusterClient Cluster, KeyName Id, IdRecord Record)
{
    public bool IsAtOwner => Cluster == Topology.GetOwner(Id);

    public static Task<IdLocation> FindAsync(JournalRouter router, KeyName id, bool isUrgent, CancellationToken cancellationToken) =>
        router.RunAsync(topology => FindAsync(topology, id, isUrgent, cancellationToken), cancellationToken);

    /// <summary>Searches the ID's owner and then its former owners. For a new ID, it returns an empty record at the owner.</summary>
    public static async Task<IdLocation> FindAsync(JournalTopology topology, KeyName id, bool isUrgent, CancellationToken cancellationToken)
    {
        var owners = topology.GetOwnerHistory(id);
        foreach (var cluster in owners)
        {
            var reads = await cluster.OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
            var record = await reads.ReadRecordAsync(id, cancellationToken).AnyContext();
            if (record.CreatedAt != 0) return new(topology, cluster, id, record);

            // This cluster has received all records of the former owners, so they cannot have this one.
            if (reads.HasAllRecordsFor(id)) break;
        }

        return new(topology, owners[0], id, IdRecord.None);
    }

    public IdLocation RequireNotErasing() => Record.IsErasing ? throw RecordErrors.Erasing() : this;
}
