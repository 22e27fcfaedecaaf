using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>Stores a batch of journal writes in one cluster, in order, with a single append command.</summary>
/// <remarks>
/// The command has several forms, each introduced by a feature level (the set of commands that all members of a cluster support). The
/// newest is tried first, and a form that the cluster has rejected is not tried again for a second. If the cluster supports none,
/// <see cref="TxnCommitter"/> stores the writes with transactions. A batch that is too large is split in half.
/// </remarks>
internal sealed class RecordCommitter(QuorumStore store, PersistenceKeys keys, IndexPacking sharing = IndexPacking.Auto)
{
    private const int UsualRecordBytes = 256;
    private static readonly TimeSpan s_reprobeInterval = TimeSpan.FromSeconds(1);

    private readonly TxnCommitter _transactions = new(store, keys);

    /// <summary>
    /// When the cluster last rejected the form of each feature level, starting with <see cref="FeatureLevel.Appends"/>. Zero means never.
    /// </summary>
    private readonly long[] _rejectedAt = new long[FeatureLevel.IdRecords - FeatureLevel.Appends + 1];

    /// <inheritdoc cref="AppendBatch.ShareId"/>
    /// <summary>
    /// The cluster's ID within a multi-cluster journal, which the cluster checks before it accepts a write. Null for a journal on one
    /// cluster.
    /// </summary>
    public long? ShareId { get; init; }

    /// <summary>Completes the task of each write. Returns the error if a whole request failed.</summary>
    public async Task<Exception?> CommitAsync(List<RecordWrite> writes)
    {
        try
        {
            if (await TryAppendAsync(writes).AnyContext() is not { } resultCodes)
                return await CommitInTransactionsAsync(writes).AnyContext();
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

    private static bool IsRecent(ref long rejectedAt) =>
        Volatile.Read(ref rejectedAt) is not 0 and var at && Scheduler.Time.GetElapsedTime(at) < s_reprobeInterval;

    /// <summary>
    /// Returns one result byte per write, or null if the cluster supports no form of the append. The newest form goes first, because it
    /// checks the most.
    /// </summary>
    private async Task<ReadOnlyMemory<byte>?> TryAppendAsync(List<RecordWrite> writes)
    {
        for (var level = FeatureLevel.IdRecords; level >= FeatureLevel.Appends; level--)
        {
            // A multi-cluster journal cannot fall back further, because older forms do not check which cluster owns a write.
            var isOldestUsableForm = ShareId is not null && level == FeatureLevel.JournalClusters;
            if (!isOldestUsableForm && IsRecent(ref _rejectedAt[level - FeatureLevel.Appends])) continue;
            if (await SendAsync(writes, level).AnyContext() is { } results) return results;
            if (isOldestUsableForm) throw CommandSender.MultiClusterUnsupported();
            Volatile.Write(ref _rejectedAt[level - FeatureLevel.Appends], Scheduler.Time.GetTimestamp());
        }

        return null;
    }

    private Task<ReadOnlyMemory<byte>?> SendAsync(List<RecordWrite> writes, int level)
    {
        var request = AppendBatch.Begin(keys, writes.Count, (writes.Count + 1) * UsualRecordBytes, sharing, level, ShareId);
        var scratch = new PackedWriter(UsualRecordBytes);
        foreach (var write in writes)
        {
            write.AddTo(request, scratch);
            if (ShareId is not null) request.Number(write.Continues ? 1 : 0);
            if (level >= FeatureLevel.IdRecords) AppendBatch.WriteFingerprints(request, write.Writer, write.KnownWriter);
        }

        return store.TrySendAsync(CommandKind.Append, request, CancellationToken.None);
    }

    /// <summary>Reads the ID's stored state, and fails a conflicting write with the error that explains the conflict.</summary>
    private async Task FailAsync(RecordWrite write)
    {
        var (head, _) = await new StoreReader(store).GetAsync(keys.Head(write.Id), CancellationToken.None).AnyContext();
        write.Reject(IdRecord.Decode(head));
    }

    private async Task<Exception?> CommitInTransactionsAsync(List<RecordWrite> writes)
    {
        while (writes.Count > 0)
        {
            // A transaction holds at most one write per persistence ID, and needs one operation for the journal's last-write key.
            var (ids, operations) = (new HashSet<string>(), 1);
            bool Fits(RecordWrite write) => ids.Add(write.PersistenceId) && (operations += write.OperationCount) <= Txn.MaxFlatOperations;
            var count = Math.Max(1, writes.TakeWhile(Fits).Count());
            var failure = await _transactions.CommitAsync(writes[..count]).AnyContext();
            if (failure is QuorumException { Error: not (QuorumError.Refused or QuorumError.TooLarge) }) throw failure;
            writes = SkipAfterFailure(writes, count);
        }

        return null;
    }
}
