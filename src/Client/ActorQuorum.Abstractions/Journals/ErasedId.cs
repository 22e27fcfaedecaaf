namespace ActorQuorum;

/// <summary>
/// The result of erasing a persistence ID, which permanently removes an actor's events and snapshots from the Akka.Persistence journal.
/// </summary>
public sealed record ErasedId
{
    internal ErasedId()
    {
    }

    /// <summary>The number of events that this call removed.</summary>
    public long Events { get; internal init; }

    /// <summary>The number of snapshots that this call removed.</summary>
    public long Snapshots { get; internal init; }

    /// <summary>The names of the clusters that may have stored data for the persistence ID.</summary>
    public IReadOnlyList<string> Clusters { get; internal init; } = [];

    /// <summary>
    /// The time by which the persistence ID had been erased from all <see cref="Clusters"/>. Backups taken before this time can still
    /// contain it.
    /// </summary>
    public DateTimeOffset ErasedAt { get; internal init; }

    /// <summary>Whether the erased data has also been removed from every member's files, which the call then waited for.</summary>
    public bool HasLeftFiles { get; internal init; }

    /// <summary>
    /// The projections that have missed events of the persistence ID, because they were not running or did not catch up within 15 seconds.
    /// Such a projection is degraded until an operator has corrected its read model and continued it.
    /// </summary>
    public IReadOnlyList<string> OvertakenProjections { get; internal init; } = [];

    /// <summary>
    /// The projections that may have handled events of the persistence ID, and have no <c>OnErased</c> callback. Remove the ID's data from
    /// their read models yourself.
    /// </summary>
    public IReadOnlyList<string> ProjectionsWithoutCallback { get; internal init; } = [];

    /// <summary>
    /// If the call waited for the files, the projections that had not passed the erasure's notice within 15 seconds. The journal keeps the
    /// persistence ID, and nothing else of it, until they have. Without that wait, the list is empty.
    /// </summary>
    public IReadOnlyList<string> PendingProjections { get; internal init; } = [];

    /// <summary>A message for the operator that says where copies of the erased data can still exist.</summary>
    public string Remains =>
        (HasLeftFiles ? "" : "The erased data remains in the members' files until they are rewritten. ")
        + $"Backups, exports and mirrors of {string.Join(" and ", Clusters.Select(name => $"cluster '{name}'"))} "
        + FormattableString.Invariant($"from before {ErasedAt.UtcDateTime.AddSeconds(1):yyyy-MM-dd HH:mm:ss} UTC ")
        + "can still contain the persistence ID. Delete them, or erase the ID again after a restore."
        + string.Concat(OvertakenProjections.Select(name =>
            $" The projection '{name}' had not handled all erased events, so correct its read model and continue it."))
        + string.Concat(ProjectionsWithoutCallback.Select(name =>
            $" The projection '{name}' has no OnErased callback, so remove the ID's data from its read model."))
        + string.Concat(PendingProjections.Select(name =>
            $" The projection '{name}' has not passed the erasure's notice, which contains the ID. Let it catch up, and erase again."));
}
