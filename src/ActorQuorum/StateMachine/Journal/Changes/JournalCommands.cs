using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// Decodes and dispatches the state machine commands of the Akka.Persistence journal, such as appending and deleting events.
/// <see cref="KeyWrites"/> applies them through this class, and <c>AccessRules</c> uses it to find the keys that they affect.
/// </summary>
internal static class JournalCommands
{
    /// <summary>Returns the key layout of the journal that a request reads and writes, or null if the request is malformed.</summary>
    public static PersistenceKeys? ReadKeyLayout(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Append => AppendBatch.Read(request)?.Keys,
        CommandKind.DeleteEvents => DeleteBatch.Read(request)?.Keys,
        CommandKind.MapJournal => MapChange.Read(request)?.Keys,
        CommandKind.PurgeJournal => JournalPurge.Read(request)?.Keys,
        CommandKind.NoteDelete => DeleteMarker.Read(request)?.Keys,
        CommandKind.ChangeJournal => JournalChange.Read(request)?.Keys,
        _ => RecordTrim.Read(request)?.Keys,
    };

    /// <summary>
    /// Returns the request, or an empty (malformed) one if it needs a higher feature level, so that this member rejects it exactly as older
    /// members do, and as it did itself when it first applied a stored log.
    /// </summary>
    public static ReadOnlyMemory<byte> AtLevel(int level, CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.ChangeJournal when level < FeatureLevel.Current
            && JournalChange.Read(request)?.GetLevel() > Math.Max(level, FeatureLevel.IdRecords) => default,
        CommandKind.Append when AppendApplier.GetLevel(request.Span) > Math.Max(level, FeatureLevel.Appends) => default,
        _ => request,
    };

    /// <summary>Applies a command. <paramref name="lastSkip"/> is the revision to which the store has last skipped, or zero.</summary>
    /// <exception cref="ValueUnavailableException">A needed value is not cached or is corrupt. The index is unchanged.</exception>
    public static WriteOutcome Apply(
        IKeyIndex index, CommandKind kind, ReadOnlyMemory<byte> request, long revision, int level, long lastSkip)
    {
        Invariant.Check(Command.IsForJournal(kind), $"{kind} is not a command of a journal");
        var supportsMultipleClusters = level >= FeatureLevel.JournalClusters;
        long? skippedTo = level >= FeatureLevel.JournalLosses ? lastSkip : null;
        var before = index.Freeze();
        try
        {
            var outcome = kind switch
            {
                CommandKind.Append => Append(index, request, revision, level, skippedTo),
                CommandKind.DeleteEvents => DeleteBatch.Read(request)?.Apply(index, revision, canErase: supportsMultipleClusters),
                CommandKind.MapJournal => MapChange.Read(request)?.Apply(index, revision, level >= FeatureLevel.IdRecords),
                CommandKind.PurgeJournal => JournalPurge.Read(request) is { } purge ? BeginPurge(index, purge, revision) : null,
                CommandKind.NoteDelete => DeleteMarker.Read(request) is { } marker
                    ? PutAndReturnRevision(index, marker.Keys.DeleteMarkerKey(marker.Id), marker.EncodeValue(), revision)
                    : null,
                CommandKind.ChangeJournal => JournalChange.Read(request)?.Apply(index, revision, level, skippedTo),
                _ => RecordTrim.Read(request)?.Apply(index, revision),
            };
            return outcome ?? new(Rejection.MalformedMessage);
        }
        catch (InvalidDataException corruption)
        {
            return new(new Rejection(GrpcCode.DataLoss, $"actorquorum: {corruption.Message}"));
        }
        catch (ValueUnavailableException)
        {
            index.Revert(before);
            throw;
        }
    }

    private static WriteOutcome? Append(IKeyIndex index, ReadOnlyMemory<byte> request, long revision, int level, long? skippedTo)
    {
        if (AppendBatch.Read(request) is not { } batch) return null;
        var share = level >= FeatureLevel.JournalClusters ? index.FindAssignment(batch.Keys.Share.Span) : null;
        return new AppendApplier(index, batch, revision, share, hasIdRecords: level >= FeatureLevel.IdRecords, skippedTo).Apply();
    }

    /// <summary>
    /// Creates a revision by writing the dummy key <c>z</c>. A purge needs a revision after the deletes, because compacting to a revision
    /// keeps that revision's tombstones. The sender cannot use a plain put for this, because a full store would reject it.
    /// </summary>
    private static WriteOutcome BeginPurge(IKeyIndex index, JournalPurge purge, long revision) =>
        PutAndReturnRevision(index, purge.Keys.Key('z'), PackedWriter.Empty.Memory, revision);

    private static WriteOutcome PutAndReturnRevision(IKeyIndex index, ByteString key, ReadOnlyMemory<byte> value, long revision)
    {
        index.Put(key.Span, value, revision);
        var response = RevisionResponse.Encode(revision);
        return new(null, new(response.Length, response), HasChanged: true);
    }
}
