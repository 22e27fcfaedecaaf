using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>The events that an import adds to one persistence ID.</summary>
/// <param name="HasTag">Whether any of them has a tag. Null stands for all events.</param>
/// <param name="LacksDeletedEvents">Whether the ID's first events are missing, because its actor had deleted them.</param>
/// <param name="Repaired">For a repair, its erasure. Otherwise null.</param>
internal sealed record AddedEvents(Func<string?, bool> HasTag, bool LacksDeletedEvents = false, RepairErasure? Repaired = null);

/// <summary>The erasure with which the repair of a persistence ID began.</summary>
/// <param name="Cluster">The cluster in which the ID awaits its import.</param>
/// <param name="ErasedAt">The revision at which the erasure ended.</param>
/// <param name="HadTag">Whether an erased event may have had a tag, which the repair can remove. Null stands for all events.</param>
internal sealed record RepairErasure(JournalClusterClient Cluster, long ErasedAt, Func<string?, bool> HadTag)
{
    public static async Task<RepairErasure> ReadAsync(IdLocation location, CancellationToken cancellationToken)
    {
        var cluster = location.Cluster;
        var reader = cluster.Reader;
        var (head, _) = await reader.GetAsync(cluster.Keys.Head(location.Id), cancellationToken).AnyContext();
        var (stored, _) = await reader.GetAsync(cluster.Keys.Repairs, cancellationToken).AnyContext();

        // A repair names only the ID's slice, and the cluster may have forgotten it.
        var repairs = Repair.DecodeAll(cluster.Keys, (stored ?? new()).Value.Span)
            .FindAll(repair => repair.Slice == Slices.Of(location.Id));
        return new(cluster, (head ?? new()).ModRevision, tag => repairs.Count == 0 || repairs.Exists(repair => repair.MayHaveTag(tag)));
    }
}

/// <summary>
/// Applies the operator's choice to a journal's projections before an import stores events. Imported events get new offsets, and nothing
/// shows whether a read model already contains them, because a renamed persistence ID and a cloned one give the same file.
/// </summary>
/// <remarks>
/// A repair needs no choice. A projection with a callback for erasures removes the ID's data at the notice, which precedes the imported
/// events, and so it can receive them. The other projections stop.
/// </remarks>
/// <param name="router">The journal.</param>
/// <param name="choice">The operator's choice.</param>
/// <param name="remedy">The sentence that tells the operator how to choose.</param>
internal sealed class ImportGuard(JournalRouter router, ProjectionsOnImport choice, string remedy)
{
    private readonly ProjectionAdmin _admin = new(router);

    /// <summary>The projections that were stopped until an operator decides how to continue.</summary>
    public List<string> Stopped { get; } = [];

    /// <summary>The projections that are degraded, because they get persistence IDs without their first events.</summary>
    public List<string> Incomplete { get; } = [];

    /// <exception cref="QuorumException">The operator has to choose. No projection was changed.</exception>
    public async Task ApplyAsync(IReadOnlyCollection<AddedEvents> added, CancellationToken cancellationToken)
    {
        List<string> undecided = [];
        foreach (var name in await _admin.ListNamesAsync(cancellationToken).AnyContext())
        {
            var registrations = Array.FindAll(
                await _admin.ReadAsync(name, cancellationToken).AnyContext(), registration => registration.IsActive);
            if (registrations.Length == 0) continue;
            if (added.Any(events => events.LacksDeletedEvents && (events.Repaired is null || HasRemoved(registrations, events.Repaired))))
                Incomplete.Add(name);
            if (choice == ProjectionsOnImport.Deliver || !await HasReadAsync(registrations, cancellationToken).AnyContext()) continue;
            var tag = registrations[0].Subscription.Tag;
            var received = added.Where(events => events.HasTag(tag) || events.Repaired?.HadTag(tag) == true).ToList();
            if (choice == ProjectionsOnImport.Reject && received.Exists(events => events.Repaired is null)) undecided.Add(name);
            else if (received.Exists(events => choice == ProjectionsOnImport.Stop || !HasRemoved(registrations, events.Repaired!)))
                Stopped.Add(name);
        }

        if (undecided.Count > 0)
        {
            throw new QuorumException(
                QuorumError.Refused,
                "nothing was stored, because these projections would count an event twice if their read models already contain it: "
                + $"{string.Join(", ", undecided)}. {remedy}");
        }

        foreach (var name in Stopped) await _admin.StopAsync(name, cancellationToken, StopReason.AfterImport).AnyContext();
        foreach (var name in Incomplete)
            await _admin.AddDefectAsync(name, ReadModelDefects.LacksDeletedEvents, cancellationToken).AnyContext();
    }

    /// <summary>Whether the projection has had its callback since before the erasure ended, and so removes the ID's data.</summary>
    private static bool HasRemoved(ProjectionRegistration[] registrations, RepairErasure repaired) => registrations.Any(registration =>
        registration.Cluster.Name == repaired.Cluster.Name && registration.HandlesErasuresSince != 0
            && registration.HandlesErasuresSince < repaired.ErasedAt);

    private async Task<bool> HasReadAsync(ProjectionRegistration[] registrations, CancellationToken cancellationToken)
    {
        foreach (var registration in registrations)
        {
            var progress = await ProjectionProgress.ReadAsync(router, registration, cancellationToken).AnyContext();
            if (progress.Subscription.Positions.Exists(slices => slices.Offset != 0)) return true;
        }

        return false;
    }
}
