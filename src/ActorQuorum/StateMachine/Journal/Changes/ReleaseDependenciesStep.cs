using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// A journal step that clears dependencies from a persistence ID's <see cref="IdRecord"/>, so that recoveries no longer require a deleted
/// snapshot or query earlier clusters that hold nothing for the ID.
/// </summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> that the sender has read.</param>
internal sealed record ReleaseDependenciesStep(KeyName Id, long CreatedAt) : IJournalStep
{
    public const int Kind = 2;

    /// <summary>
    /// Clears <see cref="IdRecord.NeedsSnapshot"/> if it equals <see cref="IdRecord.DeletedTo"/>. It is set when the actor deletes its last
    /// snapshot on purpose, and is otherwise zero.
    /// </summary>
    public long SnapshotUnneededAt { get; init; }

    /// <summary>Whether the events in earlier clusters have been deleted.</summary>
    public bool HasNoEarlierEvents { get; init; }

    /// <summary>A bit mask of the earlier clusters whose snapshots have been deleted.</summary>
    public long EmptiedClusters { get; init; }

    public static ReleaseDependenciesStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request) =>
        new(reader.Name(request), reader.Number())
    {
        SnapshotUnneededAt = reader.Number(), HasNoEarlierEvents = reader.Number() != 0, EmptiedClusters = reader.Number(),
    };

    public void WriteTo(PackedWriter request) =>
        request.Number(Kind).Bytes(Id.Span).Number(CreatedAt).Number(SnapshotUnneededAt).Number(HasNoEarlierEvents ? 1 : 0)
            .Number(EmptiedClusters);

    public ChangeResult Apply(JournalChangeContext scope)
    {
        if (!scope.Owns(Id)) return ChangeResult.OtherCluster;
        var record = scope.ReadRecord(Id);
        if (record.IsErasing || record.CreatedAt != CreatedAt) return ChangeResult.Outdated;
        var changed = record with { SnapshotClusters = record.SnapshotClusters & ~EmptiedClusters };
        if (SnapshotUnneededAt == record.DeletedTo) changed = changed with { NeedsSnapshot = false };
        if (HasNoEarlierEvents && record.Earlier is { } earlier && earlier.Head <= record.DeletedTo)
            changed = changed with { Earlier = earlier with { Cluster = EarlierEvents.Nowhere } };
        if (changed != record) scope.Put(Id, changed);
        return ChangeResult.Done;
    }
}
