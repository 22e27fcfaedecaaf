using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// The snapshot that a running actor last loaded or saved. Before the actor deletes the events that this snapshot replaces, the journal
/// verifies that the snapshot still exists.
/// </summary>
/// <param name="Router">The snapshot store.</param>
/// <param name="ClusterIndex">The number of the cluster that stores the snapshot.</param>
/// <param name="SequenceNr">The snapshot's sequence number.</param>
/// <param name="Timestamp">The time in the snapshot's metadata.</param>
/// <param name="CreatedAt">The create revision of the snapshot's key.</param>
/// <param name="LastEvent">The last event that the snapshot includes, if that is known.</param>
internal sealed record KnownSnapshot(
    JournalRouter Router, int ClusterIndex, long SequenceNr, DateTime Timestamp, long CreatedAt, EventFingerprint? LastEvent)
{
    /// <summary>The key prefix of the journal that contains <see cref="LastEvent"/>.</summary>
    public string Journal { get; init; } = "";

    /// <summary>
    /// The snapshots that this process has deleted on request of other code than their actors, or null. These do not count as lost.
    /// </summary>
    public DeletedSnapshots? Deleted { get; init; }

    public JournalClusterClient Cluster => Router.Topology!.Clusters[ClusterIndex];

    /// <summary>Whether the snapshot is in the same cluster and under the same key prefix as <paramref name="cluster"/>.</summary>
    public bool IsIn(JournalClusterClient cluster) => cluster.Keys.Prefix == Router.Keys.Prefix && cluster.Name == Cluster.Name;

    /// <summary>Throws if the snapshot's key was deleted or created again.</summary>
    public async Task RequireAsync(KeyName id, CancellationToken cancellationToken)
    {
        if (!await ExistsAsync(id, isUrgent: false, cancellationToken).AnyContext()) throw RecordErrors.LostSnapshot(SequenceNr);
    }

    public async Task<bool> ExistsAsync(KeyName id, bool isUrgent, CancellationToken cancellationToken)
    {
        var request = new RangeRequest { Key = Router.Keys.Snapshot(id, SequenceNr), KeysOnly = true };
        var found = await Router.RunAsync(
            async topology =>
            {
                var reads = await topology.Clusters[ClusterIndex].OpenReadsAsync(topology, isUrgent, cancellationToken).AnyContext();
                return (await reads.Reader.RangeAsync(request, cancellationToken).AnyContext()).Response;
            },
            cancellationToken).AnyContext();
        return found.Kvs.FirstOrDefault()?.CreateRevision == CreatedAt;
    }
}
