using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>
/// The fallback of <see cref="RecordCommitter"/> for clusters without the append command: stores the writes of different persistence IDs in
/// one plain transaction.
/// </summary>
/// <remarks>
/// Index keys contain the current <see cref="Epoch"/> (a numbered section of the indexes), so the transaction is conditional on the cached
/// epoch, and is retried if that has ended. If a sequence number conflicts, the writes are sent separately to find the culprit. A
/// transaction is sent again only if it has had no effect.
/// </remarks>
internal sealed class TxnCommitter(QuorumStore store, PersistenceKeys keys)
{
    private const int MaxEpochChanges = 100;

    private readonly StoreReader _reader = new(store);
    private volatile Epoch _epoch = Epoch.First;

    /// <summary>Completes the task of each write. Returns the error if the whole transaction failed.</summary>
    public async Task<Exception?> CommitAsync(IReadOnlyList<RecordWrite> writes)
    {
        try
        {
            if (await TryCommitAsync(writes).AnyContext())
                foreach (var write in writes) write.TrySetResult();
            else if (writes is [var only]) await ResolveConflictAsync(only).AnyContext();
            else await CommitSeparatelyAsync(writes).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.TooLarge && writes.Count > 1)
        {
            await CommitSeparatelyAsync(writes).AnyContext();
        }
        catch (Exception e)
        {
            foreach (var write in writes) write.TrySetException(e);
            return e;
        }

        return null;
    }

    private async Task CommitSeparatelyAsync(IReadOnlyList<RecordWrite> writes) =>
        await Task.WhenAll(writes.Select(write => CommitAsync([write]))).AnyContext();

    private async Task ResolveConflictAsync(RecordWrite write)
    {
        var (head, _) = await _reader.GetAsync(keys.Head(write.Id), CancellationToken.None).AnyContext();
        write.Reject(IdRecord.Decode(head));
    }

    /// <summary>Returns false if the highest sequence number of a persistence ID was not the expected one.</summary>
    private async Task<bool> TryCommitAsync(IReadOnlyList<RecordWrite> writes)
    {
        for (var changes = 0; changes < MaxEpochChanges; changes++)
        {
            var epoch = _epoch;
            var (response, _) = await store.CommitAsync(Build(writes, epoch), CancellationToken.None).AnyContext();
            if (response.Succeeded) return true;

            // The failure branch has read the current epoch and the journal's last write. An epoch covers a limited range of revisions, so
            // start the next one if the last write has reached its end.
            var current = Epoch.Read(response.Responses[0].ResponseRange);
            if (response.Responses[1].ResponseRange.Kvs is [var lastWrite] && lastWrite.ModRevision >= current.End)
                current = await StartEpochAfterAsync(current).AnyContext();

            // The cached epoch was still valid, so a sequence number must have conflicted.
            if (current == epoch) return false;
            _epoch = current;
        }

        throw new QuorumException(
            QuorumError.Overloaded, $"this write conflicted with others {MaxEpochChanges} times, and nothing was stored. Reduce the load");
    }

    /// <summary>Starts the next epoch unless another writer already has, and returns it.</summary>
    private async Task<Epoch> StartEpochAfterAsync(Epoch ended)
    {
        var txn = new TxnRequest
        {
            Compare = { Txn.ModifiedAt(keys.Epoch, ended.Start) },
            Success = { Txn.Put(keys.Epoch, PackedWriter.Empty), Txn.Get(keys.Epoch) },
            Failure = { Txn.Get(keys.Epoch) },
        };
        var (response, _) = await store.CommitAsync(txn, CancellationToken.None).AnyContext();
        return Epoch.Read(response.Responses[^1].ResponseRange);
    }

    /// <summary>
    /// Builds the transaction. It avoids nesting and key ranges where possible, because a node must estimate the cost of such transactions
    /// before it runs them. This also keeps the response below 2 KiB.
    /// </summary>
    private TxnRequest Build(IReadOnlyList<RecordWrite> writes, Epoch epoch)
    {
        var txn = new TxnRequest
        {
            Compare = { Txn.ModifiedAt(keys.Epoch, epoch.Start), Txn.ModifiedBefore(keys.LastWrite, epoch.End) },
            Failure = { Txn.Get(keys.Epoch), Txn.Get(keys.LastWrite) },
        };
        List<RequestOp> puts = [Txn.Put(keys.LastWrite, PackedWriter.Empty)];

        // The index of the last event added so far, which becomes part of its offset. It starts before the first event.
        var position = -1;
        foreach (var write in writes) write.AddTo(txn, puts, keys, epoch, position += write.EventCount);
        txn.Success.Add(Txn.NestIfNeeded(puts));
        return txn;
    }
}
