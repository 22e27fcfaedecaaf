using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>Applies the <see cref="KeyValueStore"/> commands that change keys: puts, deletes, transactions and journal commands.</summary>
/// <remarks>
/// The store's thread must not block, so each write is first tried with disk reads forbidden. If it needs uncached data or is large, it
/// runs on another thread against a fork (a copy-on-write copy) of the index. A null result means that the command is unfinished; see
/// <see cref="CurrentCommand"/>.
/// </remarks>
internal sealed class KeyWrites(StoreState state, CurrentCommand current, ProcessorSet processors)
{
    /// <summary>The most keys that a delete may remove directly on the store's thread.</summary>
    private const int MaxDirectDeletes = 16;
    private const int MaxDirectKeyBytes = 4 << 10;

    private KeyIndex Index => state.Index;

    public static bool Handles(CommandKind kind) =>
        kind is CommandKind.Put or CommandKind.PutBatch or CommandKind.DeleteRange or CommandKind.Txn or CommandKind.Process
        || Command.IsForJournal(kind);

    /// <summary>
    /// Lists the keys of a delete that is small enough to apply on the store's thread. Returns null if there are too many keys or they are
    /// very long.
    /// </summary>
    public static List<KeyVersion>? TryListSmallDelete(IEnumerable<KeyVersion> keys, int count)
    {
        if (count > MaxDirectDeletes) return null;
        List<KeyVersion> few = new(count);
        foreach (var version in keys)
        {
            if (count > 1 && version.Key.Length > MaxDirectKeyBytes) return null;
            few.Add(version);
        }

        return few;
    }

    /// <summary>Applies the command at log index <paramref name="index"/>. A batch of puts needs <see cref="PutBatchApplier"/>.</summary>
    public CommandResult? Write(long index, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        try
        {
            using var reads = DiskReads.Forbid();
            return kind switch
            {
                CommandKind.Put => Put(request),
                CommandKind.DeleteRange => DeleteRange(request),
                CommandKind.Txn => Txn(request),
                CommandKind.Process => Process(index, request),
                _ => current.Complete(JournalCommands.Apply(Index, kind, request, state.Revision + 1, state.Level, state.LastSkip)),
            };
        }
        catch (ValueUnavailableException failure)
        {
            return failure.Problem == ValueProblem.NotCached ? WriteOnFork(kind, request) : Block(failure, index, kind, request);
        }
    }

    /// <summary>Deletes a few keys in one revision.</summary>
    public CommandResult Delete(List<KeyVersion> keys, EncodedResponse response)
    {
        foreach (var key in keys) Index.Delete(key, state.Revision + 1);
        return current.Complete(new(null, response, HasChanged: keys.Count > 0));
    }

    /// <summary>
    /// Applies a single put. It is "final" because nothing can roll it back, which lets the index update the key in place.
    /// </summary>
    private CommandResult Put(ReadOnlyMemory<byte> request) => PutFields.Read(request, out var fields) is { } rejection
        ? state.Reject(rejection)
        : current.Complete(current.Context.Apply(Index, fields, isFinal: true));

    private CommandResult? DeleteRange(ReadOnlyMemory<byte> request)
    {
        if (DeleteRangeFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        var count = Index.Count(fields.Interval);
        if (count == 0) return state.Succeed();
        var keys = TryListSmallDelete(KeyValueEdits.FindKeys(Index, fields.Interval), count);
        if (keys is null) return WriteOnFork(CommandKind.DeleteRange, request);
        var prepared = current.Context;
        return KeyValueResponseEncoder.DeleteRange(Index, fields, count, prepared.ResponseLimitBytes, prepared.Memory) is { } response
            ? Delete(keys, response)
            : state.Reject(Rejection.ResponseTooLarge);
    }

    private CommandResult? Txn(ReadOnlyMemory<byte> request)
    {
        if (TxnFields.Read(request, out var fields) is { } rejection) return state.Reject(rejection);
        if (CheckJournalRouting(Index, request) is { } misrouted) return state.Reject(misrouted);
        return RequestCost.IsExpensiveWrite(fields, Index)
            ? WriteOnFork(CommandKind.Txn, request)
            : current.Complete(current.Context.Apply(Index, fields));
    }

    /// <summary>
    /// Executes a processor (a user-defined command handler) on this member, as feature levels below 11 require. It runs on a fork, because
    /// user code must not run on the thread that the actors share.
    /// </summary>
    private CommandResult? Process(long index, ReadOnlyMemory<byte> request)
    {
        if (ProcessFields.Read(request, out var fields) is { } malformed) return state.Reject(malformed);
        return current.WriteOnFork((prepared, fork) =>
        {
            var execution = new ProcessorExecution(fork, prepared.Revision, processors);
            var rejection = execution.Execute(fields, index);
            return rejection is null ? new(null, new(execution.Result.Length, execution.Result), execution.HasChanged) : new(rejection);
        });
    }

    /// <summary>Rejects a transaction of the Akka.Persistence plugin that was sent to the wrong cluster of a sharded journal.</summary>
    private Rejection? CheckJournalRouting(IKeyReader keys, ReadOnlyMemory<byte> txn) =>
        state.Level >= FeatureLevel.JournalClusters ? JournalRoutingGuard.CheckTxn(keys, txn) : null;

    // The lambdas below are in separate methods, so that the fast path does not allocate their closures.
    private CommandResult? WriteOnFork(CommandKind kind, ReadOnlyMemory<byte> request) => current.WriteOnFork((prepared, fork) =>
    {
        if (Command.IsForJournal(kind))
            return JournalCommands.Apply(fork, kind, request, prepared.Revision + 1, state.Level, state.LastSkip);
        return kind == CommandKind.Txn && CheckJournalRouting(fork, request) is { } misrouted
            ? new(misrouted)
            : prepared.Apply(fork, kind, request);
    });

    private CommandResult? Block(ValueUnavailableException failure, long index, CommandKind kind, ReadOnlyMemory<byte> request) =>
        current.Block(failure, () => Write(index, kind, request));
}
