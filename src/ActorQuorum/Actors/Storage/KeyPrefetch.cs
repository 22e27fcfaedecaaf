using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Warms the key index's cache for <see cref="EntryApplier"/>. When one put has missed the cache and must read the disk on the worker
/// thread, the same job also looks up the keys of the puts queued behind it, so that those can be applied without a job each.
/// </summary>
internal sealed class KeyPrefetch(ReplicaView replica)
{
    private const int MaxFetchedEntries = 256;
    private const int MaxFetchedKeys = 1024;

    /// <summary>
    /// Larger transactions are not prefetched. Prefetching saves one worker job but looks up each key twice, so it would slow down a member
    /// that is already behind.
    /// </summary>
    private const int MaxTxnPuts = 8;

    private long _fetchedIndex;

    /// <summary>
    /// Returns the worker's job, extended so that it also caches the current versions of the keys that the next puts write.
    /// </summary>
    public Action AddFetching(Action work, IEnumerable<Entry> waiting)
    {
        var index = replica.State.View.Index;

        // Skip the entry at AppliedIndex + 1, which the job itself applies.
        var first = replica.State.AppliedIndex + 2;
        if (first <= _fetchedIndex) return work;
        List<Entry> next = [.. waiting.SkipWhile(entry => entry.Index < first).Take(MaxFetchedEntries)];
        return work + (() => Fetch(index, next));
    }

    /// <summary>Returns the puts of an entry whose keys are worth searching in advance.</summary>
    public static List<ReadOnlyMemory<byte>> FindPuts(Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !Command.TryDecode(entry.Payload, out var kind, out var request)) return [];
        if (kind == CommandKind.Put) return [request];
        List<ReadOnlyMemory<byte>> puts = [];
        foreach (var command in new PutBatch(kind == CommandKind.PutBatch ? request : default))
            if (PutBatch.TryRead(command, out var put))
                puts.Add(put.Request);
        if (kind != CommandKind.Txn || TxnFields.Parse(request, out var txn) is not null || txn.MaxPuts > MaxTxnPuts) return puts;
        foreach (var operation in txn.Body.Success)
            if (operation.Kind == TxnOperationKind.Put)
                puts.Add(operation.Request);
        return puts;
    }

    private void Fetch(KeyIndexRoot index, List<Entry> entries)
    {
        try
        {
            var keysLeft = MaxFetchedKeys;
            foreach (var entry in entries)
            {
                var puts = FindPuts(entry);
                foreach (var put in puts.Take(keysLeft))
                    if (PutFields.Read(put, out var fields) is null)
                        index.FindLive(fields.Key.Span);

                // An entry with nothing to fetch also counts as done. Otherwise each job would parse it again.
                _fetchedIndex = entry.Index;
                keysLeft -= puts.Count;
                if (keysLeft <= 0) return;
            }
        }
        catch (ValueUnavailableException)
        {
            // Ignore the corruption here, because the command will encounter it when it is applied.
        }
    }
}
