using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Whether any replica runs a projection, and how far the projection has read in one cluster, for outside observers such as an erasure.
/// </summary>
/// <remarks>
/// Both facts are exact if the projection's leased keys and offsets can be read in the journal's first cluster. Otherwise they come from
/// the projection's last report, which does not reveal a crash.
/// </remarks>
/// <param name="IsRunning">Whether any replica runs the projection.</param>
/// <param name="Subscription">The projection's query and handled offsets, which show whether it still needs an event.</param>
internal sealed record ProjectionProgress(bool IsRunning, ProjectionSlot Subscription)
{
    /// <summary>Whether the replicas are waiting for an operator to confirm the offsets, as after a restore.</summary>
    public bool AwaitsDecision { get; private init; }

    /// <summary>Reads the progress of a registered projection.</summary>
    /// <param name="router">The journal, which must already have read its map.</param>
    /// <param name="registration">The projection's registration in the cluster.</param>
    /// <param name="stop">Cancels the read.</param>
    public static async Task<ProjectionProgress> ReadAsync(
        JournalRouter router, ProjectionRegistration registration, CancellationToken stop)
    {
        var clusters = router.Topology!.Clusters;
        try
        {
            var store = router.Connections.Get(clusters[0].MapEntry).Store;
            if (await ProjectionCoordination.FindAsync(store, registration, stop).AnyContext() is { } coordination)
            {
                var progress = new ProjectionProgress(coordination.Processes.Count > 0, registration.Subscription);

                // An operator has requested a new position, so the stored offsets are about to be replaced.
                if (registration.HasResumeRequest) return progress;

                // Find the index of the registration's cluster, because the stored positions have one offset per cluster.
                var clusterIndex = clusters.TakeWhile(cluster => cluster.Name != registration.Cluster.Name).Count();
                var subscription = registration.Subscription with { Positions = coordination.ReadHandledOffsets(clusterIndex) };
                return progress with
                {
                    Subscription = subscription, AwaitsDecision = coordination.OffsetSource?.RaftClusterId != coordination.RaftClusterId,
                };
            }
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException)
        {
            // Fall back to the last report, because a user of the journal may lack permission for the projection's keys.
        }

        // Use the last report. It names no offset store until an application has reported, and after the
        // projection was removed.
        return new(registration.OffsetsRaftClusterId != 0 && !registration.IsIdle, registration.Subscription);
    }

    /// <summary>Returns the events and notices that a projection still needs, of one persistence ID or of all.</summary>
    public static async IAsyncEnumerable<FoundEvent> ReadUnhandledAsync(
        ProjectionRegistration registration, string? id, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (cluster, name, subscription) = registration;
        var slices = id is null ? SliceRange.All : new(SliceRange.GetSlice(id), SliceRange.GetSlice(id));
        var queries = new JournalQueries(cluster.Store, cluster.Keys, isLive: false)
        {
            Slices = slices,
            EntryFilter = entry => subscription.Needs(entry.Id, entry.LastOffset),
            ReadRetainedEvents = (after, last, token) =>
                new RetainedEvents(cluster, name).ReadAsync(cluster.Reader, slices, after, last, token),
        };
        var (issued, _) = await queries.Metadata.ReadOffsetsAsync(cancellationToken).AnyContext();
        var start = id is null
            ? subscription.Positions.Min(position => position.Offset)
            : subscription.Positions.Find(position => position.LastSlice >= slices.Last).Offset;

        // If a restore has lost the projection's offset, continue after the last offset that survived that restore.
        if (!issued.Contains(start)) start = issued.FindEndOfEra(start);
        await foreach (var found in queries.ByTagAsync(subscription.Tag, start, cancellationToken).SelectMany(page => page).AnyContext())
            if ((id ?? found.PersistenceId) == found.PersistenceId && subscription.Needs(KeyName.Of(found.PersistenceId), found.Offset))
                yield return found;
    }

    /// <summary>Whether deleted events are retained for a projection that no replica runs.</summary>
    public static async Task<bool> IsAbandonedAsync(JournalRouter router, ProjectionRegistration registration, CancellationToken stop) =>
        registration.Counters.KeptBytes > 0 && !(await ReadAsync(router, registration, stop).AnyContext()).IsRunning;
}
