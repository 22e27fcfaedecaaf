using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>Stores a batch of journal writes in one cluster, in order, with a single append command.</summary>
/// <remarks>A batch that is too large is split in half.</remarks>
internal sealed class RecordCommitter(QuorumStore store, PersistenceKeys keys, IndexPacking packing = IndexPacking.Auto)
{
    private const int UsualRecordBytes = 256;

    /// <summary>
    /// The cluster's ID within a multi-cluster journal, which the cluster checks before it accepts a write. Null for a journal on one
    /// cluster.
    /// </summary>
    public long? ClusterIdInMap { get; init; }

    /// <summary>Completes the task of each write. Returns the error if a whole request failed.</summary>
    public async Task<Exception?> CommitAsync(List<RecordWrite> writes)
    {
        try
        {
            var resultCodes = await AppendAsync(writes).AnyContext();
            List<Task> conflicts = [];
            for (var i = 0; i < writes.Count; i++)
            {
                var result = (AppendResult)resultCodes.Span[i];
                if (result == AppendResult.Stored) writes[i].TrySetResult();
                else if (result == AppendResult.Conflict) conflicts.Add(FailAsync(writes[i]));
                else writes[i].TrySetException(new StaleRouteException(result));
            }

            await Task.WhenAll(conflicts).AnyContext();
            return null;
        }
        catch (QuorumException e) when (e.Error == QuorumError.TooLarge && writes.Count > 1)
        {
            await CommitAsync(writes[..(writes.Count / 2)]).AnyContext();
            return await CommitAsync(SkipAfterFailure(writes, writes.Count / 2)).AnyContext();
        }
        catch (Exception e)
        {
            foreach (var write in writes) write.TrySetException(e);
            return e;
        }
    }

    /// <summary>
    /// Returns the writes after the first <paramref name="done"/>. A write that follows a failed one of the same persistence ID fails too,
    /// because it would leave a gap.
    /// </summary>
    private static List<RecordWrite> SkipAfterFailure(List<RecordWrite> writes, int done)
    {
        foreach (var failed in writes.Take(done).Where(write => write.Task.IsFaulted))
            foreach (var later in writes.Skip(done).Where(write => write.PersistenceId == failed.PersistenceId))
                later.TrySetException(failed.Task.Exception!.InnerExceptions);
        return [.. writes.Skip(done).Where(write => !write.Task.IsCompleted)];
    }

    /// <summary>Returns one result byte per write.</summary>
    private Task<ReadOnlyMemory<byte>> AppendAsync(List<RecordWrite> writes)
    {
        var request = AppendBatch.Begin(keys, writes.Count, (writes.Count + 1) * UsualRecordBytes, packing, ClusterIdInMap);
        var scratch = new PackedWriter(UsualRecordBytes);
        foreach (var write in writes)
        {
            write.AddTo(request, scratch);
            if (ClusterIdInMap is not null) request.Number(write.Continues ? 1 : 0);
            AppendBatch.WriteFingerprints(request, write.WriterHash, write.KnownWriterHash);
        }

        return store.ExecuteAsync(CommandKind.Append, request, CancellationToken.None);
    }

    /// <summary>Reads the ID's stored state, and fails a conflicting write with the error that explains the conflict.</summary>
    private async Task FailAsync(RecordWrite write)
    {
        var (head, _) = await new StoreReader(store).GetAsync(keys.Head(write.Id), CancellationToken.None).AnyContext();
        write.Reject(IdRecord.Decode(head));
    }
}
