using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends.Slots;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Tells code outside a projection whether a replica runs it, and how far it has read in one cluster. Its leased keys and its offsets show
/// both exactly if they are readable in the journal's first cluster. Otherwise its last report counts, which does not show a crash.
/// </summary>
internal sealed record ProjectionProgress(bool IsRunning, ProjectionSlot Slot)
{
    /// <summary>Whether its replicas wait for an operator to confirm the offsets, as after a restore.</summary>
    public bool AwaitsDecision { get; private init; }

    /// <param name="router">The journal, which must have read its map.</param>
    /// <param name="stored">The projection's registration in the cluster.</param>
    /// <param name="stop">Stops the read.</param>
    public static async Task<ProjectionProgress> ReadAsync(JournalRouter router, Registration stored, CancellationToken stop)
    {
        var parts = router.Current!.Parts;
        try
        {
            if (await ProjectionFolder.FindAsync(router.Links.Get(parts[0].Cluster).Store, stored, stop).AnyContext() is { } folder)
            {
                var hasProcess = folder.Processes.Count > 0;
                if (stored.HasOrder) return new(hasProcess, stored.Slot);
                var cluster = parts.TakeWhile(part => part.Name != stored.Part.Name).Count();
                var slot = stored.Slot with { Passed = folder.ReadPassed(cluster) };
                return new(hasProcess, slot) { AwaitsDecision = folder.Source?.RaftId != folder.RaftId };
            }
        }
        catch (Exception e) when (e is QuorumException or InvalidDataException)
        {
            // A user of the journal need not have permission for the keys of its projections.
        }

        return new(stored.OffsetsIn != 0 && !stored.IsIdle, stored.Slot);
    }

    /// <summary>Whether deleted events are retained for a projection that no replica runs.</summary>
    public static async Task<bool> IsAbandonedAsync(JournalRouter router, Registration stored, CancellationToken stop) =>
        stored.Account.KeptBytes > 0 && !(await ReadAsync(router, stored, stop).AnyContext()).IsRunning;
}
