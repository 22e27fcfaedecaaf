using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that updates a persistence ID's metadata (<see cref="IdRecord"/>) after data was deleted on purpose. Recoveries then no
/// longer require a deleted snapshot, or query a cluster that owned the ID earlier but holds nothing for it any more.
/// </summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> that the sender has read.</param>
internal sealed record ReleaseDependenciesStep(KeyName Id, long CreatedAt) : IJournalStep
{
    public const int Kind = 2;

    /// <summary>
    /// Lifts the record's requirement for a snapshot, when an actor deletes its last snapshot on purpose. It is the
    /// <see cref="IdRecord.DeletedTo"/> that the sender has read, so it has no effect if more events have been deleted since. Zero if no
    /// snapshot was deleted.
    /// </summary>
    public long SnapshotUnneededAt { get; init; }

    /// <summary>Whether the events in earlier clusters have been deleted.</summary>
    public bool HasNoEarlierEvents { get; init; }

    /// <summary>A bit mask of the earlier clusters whose snapshots have been deleted.</summary>
    public long EmptiedClusters { get; init; }

    public static ReleaseDependenciesStep Read(ref PackedReader reader) => new(reader.Name(), reader.Number())
    {
        SnapshotUnneededAt = reader.Number(), HasNoEarlierEvents = reader.Number() != 0, EmptiedClusters = reader.Number(),
    };

    public void WriteTo(PackedWriter request) =>
        request.Number(Kind).Bytes(Id.Span).Number(CreatedAt).Number(SnapshotUnneededAt).Number(HasNoEarlierEvents ? 1 : 0)
            .Number(EmptiedClusters);
}
