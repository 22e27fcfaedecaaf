using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Appends.Slots;

namespace ActorQuorum.StateMachine.Appends.Changes;

/// <summary>Deletes records that were kept for a projection.</summary>
/// <param name="Name">The projection.</param>
/// <param name="ModifiedAt">The revision of the slot whose position has passed them, or zero in an erasure.</param>
/// <param name="Records">Their revisions are not used.</param>
internal sealed record SlotRelease(KeyName Name, long ModifiedAt, List<IndexEntry> Records) : IJournalStep
{
    public const int Kind = 7;
    public const int MaxRecords = 128;

    public static SlotRelease Read(ref PackedReader reader, ReadOnlyMemory<byte> request)
    {
        var release = new SlotRelease(reader.Name(request), reader.Number(), []);
        while (!reader.IsAtEnd && release.Records.Count < MaxRecords)
            release.Records.Add(new(reader.Name(request), reader.Number(), reader.Number(), Revision: 0));
        return release;
    }

    public void WriteTo(PackedWriter request)
    {
        request.Number(Kind).Bytes(Name.Span).Number(ModifiedAt);
        foreach (var record in Records) request.Bytes(record.Id.Span).Number(record.LastSequenceNr).Number(record.LastOffset);
    }

    public ChangeResult Apply(ChangeScope scope)
    {
        var keys = new SlotKeys(scope.Keys, Name);
        if (ModifiedAt != 0 && scope.Find(keys.Slot)?.ModRevision != ModifiedAt) return ChangeResult.Outdated;
        var account = SlotKeeper.ReadAccount(scope, keys);
        var freedBytes = 0L;
        foreach (var record in Records)
        {
            if (scope.Find(keys.GetKept(record.LastOffset, record.Id, record.LastSequenceNr)) is not { } kept) continue;
            freedBytes += SlotAccount.KeyBytes + kept.ValueLength;
            scope.Index.Delete(kept, scope.Revision);
        }

        if (freedBytes > 0) scope.Put(keys.Account, (account with { KeptBytes = Math.Max(0, account.KeptBytes - freedBytes) }).Encode());
        return ChangeResult.Done;
    }
}
