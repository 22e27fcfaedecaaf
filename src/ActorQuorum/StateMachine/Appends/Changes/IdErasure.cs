using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Appends.Changes;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>Begins an erasure. Until its last step removes the record, the id takes no write and no recovery.</summary>
/// <param name="Id">The persistence id.</param>
/// <param name="IsForOwner">Whether the cluster must own the slice. An earlier cluster only changes a record that it has.</param>
internal sealed record IdErasure(KeyName Id, bool IsForOwner) : IJournalStep
{
    public const int Kind = 3;

    public static IdErasure Read(ref PackedReader reader, ReadOnlyMemory<byte> request) => new(reader.Name(request), reader.Number() != 0);

    public void WriteTo(PackedWriter request) => request.Number(Kind).Bytes(Id.Span).Number(IsForOwner ? 1 : 0);

    /// <summary>It does not read the record, so that a damaged one can be erased too.</summary>
    public ChangeResult Apply(ChangeScope scope)
    {
        if (IsForOwner && !scope.Owns(Id)) return ChangeResult.OtherCluster;
        var exists = scope.Find(scope.Keys.Head(Id)) is not null;
        if (exists) SlotKeeper.CountErasure(scope);
        if (IsForOwner || exists) scope.Put(Id, IdRecord.None with { IsErasing = true });
        return ChangeResult.Done;
    }
}
