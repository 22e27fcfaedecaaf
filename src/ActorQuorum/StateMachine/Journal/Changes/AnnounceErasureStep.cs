using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Journal.Changes;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// The first step of an erasure, in the cluster that owns the persistence ID. It marks the ID like <see cref="BeginErasureStep"/>, and
/// leaves each projection a notice whose offset lies after all of the ID's events, and before any that it gets if it is used again.
/// </summary>
/// <param name="PersistenceId">The persistence ID, which is all that a notice holds.</param>
/// <param name="Id">The persistence ID as it is encoded in keys.</param>
/// <param name="ModifiedAt">
/// For a repair, the modification revision that the ID's record must still have, because a later event would not be in the export. Zero
/// means that there must be no record, and null that there is no condition.
/// </param>
internal sealed record AnnounceErasureStep(string PersistenceId, KeyName Id, long? ModifiedAt) : IJournalStep
{
    public const int Kind = 8;

    public static AnnounceErasureStep Read(ref PackedReader reader, ReadOnlyMemory<byte> request) =>
        new(reader.Text(), reader.Name(request), reader.IsAtEnd ? null : reader.Number());

    public void WriteTo(PackedWriter request)
    {
        request.Number(Kind).Text(PersistenceId).Bytes(Id.Span);
        if (ModifiedAt is { } revision) request.Number(revision);
    }

    /// <summary>Overwrites the record without decoding it, so that a corrupt record can be erased too.</summary>
    public ChangeResult Apply(JournalChangeContext context)
    {
        if (!context.Owns(Id)) return ChangeResult.OtherCluster;
        if (ModifiedAt is { } expected && (context.Find(context.Keys.Head(Id))?.ModRevision ?? 0) != expected) return ChangeResult.Outdated;
        ProjectionRetention.LeaveNotices(context, Id, PersistenceId);
        context.Put(Id, IdRecord.None with { IsErasing = true });
        return ChangeResult.Done;
    }
}
