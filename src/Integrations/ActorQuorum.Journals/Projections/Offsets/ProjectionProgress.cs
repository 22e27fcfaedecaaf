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
/// <para>Terms:</para>
/// <list type="bullet">
/// <item>A projection passes journal events to a handler, usually to update a read model.</item>
/// <item>A projection's registration is its state as each cluster of the journal stores it. The registration's slot says which events the
/// projection still needs.</item>
/// <item>A part (<c>JournalPart</c>) is the client for one cluster of the journal, which can span several.</item>
/// </list>
/// </remarks>
/// <param name="IsRunning">Whether any replica runs the projection.</param>
/// <param name="Slot">The projection's query and handled offsets, which show whether it still needs an event.</param>
internal sealed record ProjectionProgress(bool IsRunning, ProjectionSlot Slot)
{
    /// <summary>Whether the replicas are waiting for an operator to confirm the offsets, as after a restore.</summary>
    public bool AwaitsDecision { get; private init; }

    /// <summary>Reads the progress of a registered projection.</summary>
    /// <param name="router">The journal, which must already have read its map.</param>
    /// <param name="stored">The projection's registration in the cluster.</param>
    /// <param name="stop">Cancels the read.</param>
    public static async Task<ProjectionProgress> ReadAsync(JournalRouter router, ProjectionRegistration stored, CancellationToken stop)
    {
        var parts = router.Current!.Parts;
        try
        {
            if (await ProjectionFolder.FindAsync(router.Connections.Get(parts[0].Cluster).Store, stored, stop).AnyContext() is { } folder)
            {
                var progress = new ProjectionProgress(folder.Processes.Count > 0, stored.Slot);

                // An operator has ordered a new position, so the stored offsets are about to be replaced.
                if (stored.HasOrder) return progress;

                // Find the index of the registration's cluster, because the stored positions have one offset per cluster.
                var cluster = parts.TakeWhile(part => part.Name != stored.Part.Name).Count();
                var slot = stored.Slot with { Positions = folder.ReadHandledOffsets(cluster) };
                return progress with { Slot = slot, AwaitsDecision = folder.Source?.RaftId != folder.RaftId };
            }
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException)
        {
            // Fall back to the last report, because a user of the journal may lack permission for the projection's keys.
        }

        // Use the last report. OffsetsIn (the Raft cluster ID of the offset store) is zero until an application has reported, and after the
        // projection was removed.
        return new(stored.OffsetsIn != 0 && !stored.IsIdle, stored.Slot);
    }

    /// <summary>Returns the events and notices that a slot still needs, of one persistence ID or of all.</summary>
    public static async IAsyncEnumerable<FoundEvent> ReadUnhandledAsync(
        ProjectionRegistration stored, string? id, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (part, name, slot) = stored;
        var slices = id is null ? SliceRange.All : new(SliceRange.GetSlice(id), SliceRange.GetSlice(id));
        var queries = new JournalQueries(part.NonUrgent, part.Keys, isLive: false)
        {
            Slices = slices,
            EntryFilter = entry => slot.Needs(entry.Id, entry.LastOffset),
            ReadRetainedEvents = (after, last, token) =>
                new RetainedEvents(part, name).ReadAsync(new(part.NonUrgent), slices, after, last, token),
        };
        var (issued, _) = await queries.Metadata.ReadOffsetsAsync(cancellationToken).AnyContext();
        var start = id is null
            ? slot.Positions.Min(next => next.Offset)
            : slot.Positions.Find(next => next.LastSlice >= slices.Last).Offset;

        // If a restore has lost the projection's offset, continue after the last offset that survived that restore.
        if (!issued.Contains(start)) start = issued.FindEndOfEra(start);
        await foreach (var found in queries.ByTagAsync(slot.Tag, start, cancellationToken).SelectMany(page => page).AnyContext())
            if ((id ?? found.PersistenceId) == found.PersistenceId && slot.Needs(KeyName.Of(found.PersistenceId), found.Offset))
                yield return found;
    }

    /// <summary>Whether deleted events are retained for a projection that no replica runs.</summary>
    public static async Task<bool> IsAbandonedAsync(JournalRouter router, ProjectionRegistration stored, CancellationToken stop) =>
        stored.Counters.KeptBytes > 0 && !(await ReadAsync(router, stored, stop).AnyContext()).IsRunning;
}
