using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using Google.Protobuf;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// Produces the stored data of a journal plugin from below feature level 10, which today's code must still read. It rewrites today's
/// commands into those of such a plugin: appends name no writer (or are plain transactions, below level 8), deletes leave the persistence
/// ID's record alone, and records never move.
/// </summary>
internal static class OldJournalPlugin
{
    private static readonly CommandResult s_done = new(0, null, 0, new[] { (byte)ChangeResult.Done });

    /// <summary>
    /// Returns the operations, in nested transactions if there are too many for one. As in etcd, a parent and each of its children share
    /// one operation limit, so each child gets half.
    /// </summary>
    public static IEnumerable<RequestOp> NestIfNeeded(List<RequestOp> operations) => operations.Count <= Txn.MaxFlatOperations
        ? operations
        : operations.Chunk(Txn.MaxFlatOperations / 2).Select(group => new RequestOp { RequestTxn = new() { Success = { group } } });

    /// <summary>Like <see cref="AppendBatch.Begin"/>, but with only the flags that a feature level has.</summary>
    public static PackedWriter BeginAppend(PersistenceKeys keys, int records, IndexPacking packing, int level, long? shareId = null)
    {
        var flags = (int)packing + (level >= FeatureLevel.StrictAppends ? 4 : 0) + (shareId is null ? 0 : 8)
            + (level >= FeatureLevel.IdRecords ? 16 : 0);
        var request = new PackedWriter().FixedNumber(0).FixedNumber(0).Text(keys.Prefix).Number(flags);
        if (shareId is { } id) request.FixedNumber(id);
        return request.Number(records);
    }

    /// <summary>Encodes the value of an index entry from the position of the record's last event within its transaction.</summary>
    public static ByteString EncodeIndexValue(this Epoch epoch, int lastPosition) =>
        new PackedWriter().Number(epoch.Start).Number(lastPosition).ToValue();

    public static CommandResult Send(FakeJournalCluster cluster, ReadOnlyMemory<byte> command, int level)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        if (kind == CommandKind.Append && AppendBatch.Read(request) is { } batch)
            return level < FeatureLevel.Appends ? StoreInTransactions(cluster, batch) : Propose(CommandKind.Append, Encode(batch, level));
        var result = (kind == CommandKind.ChangeJournal ? JournalChange.Read(request)?.Step : null) switch
        {
            DeleteEventsStep { To: DeleteEventsStep.Erasing } => null,
            DeleteEventsStep { Batch: { } deletes } => Propose(CommandKind.DeleteEvents, deletes.Encode()),
            DeleteEventsStep { Trim: { } trim } => Propose(CommandKind.TrimEvents, trim.Encode()),
            DeleteEventsStep or StoreIdRecordStep { IsImport: false } or SettleSlicesStep or ReleaseDependenciesStep => s_done,
            _ => null,
        };
        return result is null ? cluster.Propose(command) : result.IsSuccess ? s_done : result;

        CommandResult Propose(CommandKind kind, PackedWriter request) =>
            cluster.Propose(Command.Encode(kind, request.Written, Caller.Process));
    }

    private static PackedWriter Encode(AppendBatch batch, int level)
    {
        var request = BeginAppend(batch.Keys, batch.Records.Length, batch.IndexPacking, level, batch.ShareId);
        foreach (var record in batch.Records)
        {
            var tags = DecodeEvents(batch.Keys, record).GetTags();
            AppendBatch.Write(request, record.Id, record.KnownHighest, record.LastSequenceNr, tags, record.Value.Span);
            if (batch.ShareId is not null) request.Number(record.IsContinuation ? 1 : 0);
        }

        return request;
    }

    /// <summary>A transaction holds at most one record of each persistence ID.</summary>
    private static CommandResult StoreInTransactions(FakeJournalCluster cluster, AppendBatch batch)
    {
        var keys = batch.Keys;
        var results = new byte[batch.Records.Length];
        for (var next = 0; next < results.Length;)
        {
            var epoch = OpenEpoch(cluster, keys);
            List<RequestOp> puts = [Txn.Put(keys.LastWrite, PackedWriter.Empty)];
            var position = -1;
            for (HashSet<Bytes> ids = []; next < results.Length && puts.Count < 64 && ids.Add(batch.Records[next].Id.Memory); next++)
            {
                var record = batch.Records[next];
                if (Head.Decode(cluster.Get(keys.Head(record.Id))) != record.KnownHighest) results[next] = (byte)AppendResult.Conflict;
                else puts.AddRange(CreatePuts(keys, record, epoch, position += record.EventCount));
            }

            if (puts.Count == 1) continue;
            var txn = new TxnRequest { Compare = { Txn.ModifiedBefore(keys.LastWrite, epoch.End) }, Success = { NestIfNeeded(puts) } };
            if (cluster.Propose(Command.Encode(CommandKind.Txn, txn)) is { IsSuccess: false } failure) return failure;
        }

        return new(0, null, cluster.Revision, results);
    }

    /// <summary>Returns the current epoch, after it has started the next one if the last write has reached the epoch's end.</summary>
    private static Epoch OpenEpoch(FakeJournalCluster cluster, PersistenceKeys keys)
    {
        if (cluster.Get(keys.LastWrite)?.ModRevision >= Read().End) cluster.Put(keys.Epoch, PackedWriter.Empty.Span);
        return Read();

        Epoch Read() => cluster.Get(keys.Epoch) is { } stored ? new((int)stored.Version, stored.ModRevision) : Epoch.First;
    }

    private static IEnumerable<RequestOp> CreatePuts(PersistenceKeys keys, AppendRecord record, Epoch epoch, int lastPosition)
    {
        var events = DecodeEvents(keys, record) with { Epoch = epoch.Number };
        yield return Txn.Put(keys.Head(record.Id), Head.Encode(record.LastSequenceNr));
        yield return Txn.Put(keys.Record(record.Id, record.LastSequenceNr), events.WriteTo(new()).ToValue());
        if (record.KnownHighest == 0)
            yield return Txn.Put(keys.Id(record.Id), new PackedWriter().Text(record.Id.Text ?? events.LongId).ToValue());
        foreach (var tag in events.GetTags().Prepend(null))
        {
            var key = keys.IndexKey(tag, epoch.Number, record.Id, record.LastSequenceNr);
            yield return Txn.Put(key, epoch.EncodeIndexValue(lastPosition));
        }
    }

    private static EventRecord DecodeEvents(PersistenceKeys keys, AppendRecord record) =>
        EventRecord.Decode(new() { Key = keys.Record(record.Id, record.LastSequenceNr), Value = Txn.Wrap(record.Value) });
}
