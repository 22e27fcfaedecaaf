using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Actors.Storage;

/// <summary>Reads ahead for the puts that wait behind one that has missed the cache.</summary>
internal sealed class KeyPrefetch(Replica node)
{
    private const int MaxFetchedEntries = 256;
    private const int MaxFetchedKeys = 1024;

    /// <summary>
    /// Reading ahead saves one worker job, but searches each key twice. For a larger transaction, that costs more than it saves. A member
    /// that is behind would then fall further behind.
    /// </summary>
    private const int MaxTxnPuts = 8;

    private long _fetchedIndex;

    /// <summary>Extends the worker's job: it also caches the predecessors of the next puts, which then need no job.</summary>
    public Action AddFetching(Action work, IEnumerable<Entry> waiting)
    {
        var index = node.View.State.View.Index;
        var first = node.View.State.AppliedIndex + 2;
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
                        index.TryFind(fields.Key.Span, out _);

                // An entry with nothing to fetch also counts as done. Otherwise each job would parse it again.
                _fetchedIndex = entry.Index;
                keysLeft -= puts.Count;
                if (keysLeft <= 0) return;
            }
        }
        catch (ValueUnavailableException)
        {
            // The command itself will find the damage.
        }
    }
}
