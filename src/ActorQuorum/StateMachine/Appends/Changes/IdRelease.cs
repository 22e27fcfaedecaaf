using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>Removes from a record what its id no longer depends on.</summary>
/// <param name="Id">The persistence id.</param>
/// <param name="CreatedAt">The <see cref="IdRecord.CreatedAt"/> that the sender has read.</param>
internal sealed record IdRelease(KeyName Id, long CreatedAt) : IJournalStep
{
    public const int Kind = 2;

    /// <summary>The actor deletes its last snapshot on purpose. This must be the <see cref="IdRecord.DeletedTo"/>, or zero.</summary>
    public long UnneededAt { get; init; }

    /// <summary>Whether the events in earlier clusters are gone.</summary>
    public bool HasNoEarlierEvents { get; init; }

    /// <summary>A bit for each earlier cluster whose snapshots are gone.</summary>
    public long EmptiedClusters { get; init; }

    public static IdRelease Read(ref PackedReader reader, ReadOnlyMemory<byte> request) => new(reader.Name(request), reader.Number())
    {
        UnneededAt = reader.Number(), HasNoEarlierEvents = reader.Number() != 0, EmptiedClusters = reader.Number(),
    };

    public void WriteTo(PackedWriter request) =>
        request.Number(Kind).Bytes(Id.Span).Number(CreatedAt).Number(UnneededAt).Number(HasNoEarlierEvents ? 1 : 0).Number(EmptiedClusters);

    public ChangeResult Apply(ChangeScope scope)
    {
        if (!scope.Owns(Id)) return ChangeResult.OtherCluster;
        var record = scope.ReadRecord(Id);
        if (record.IsErasing || record.CreatedAt != CreatedAt) return ChangeResult.Outdated;
        var changed = record with { SnapshotClusters = record.SnapshotClusters & ~EmptiedClusters };
        if (UnneededAt == record.DeletedTo) changed = changed with { NeedsSnapshot = false };
        if (HasNoEarlierEvents && record.Earlier is { } earlier && earlier.Head <= record.DeletedTo)
            changed = changed with { Earlier = earlier with { Cluster = EarlierEvents.Nowhere } };
        if (changed != record) scope.Put(Id, changed);
        return ChangeResult.Done;
    }
}
