using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <content>Applies puts, deletes and transactions: at once, on another thread, or when a damaged value has been healed.</content>
internal sealed partial class KeyValueStore
{
    private ForkedWrite? _forked;

    /// <summary>Tries the blocked command again. Null if none is blocked.</summary>
    private Func<CommandResult?>? _retry;

    /// <summary>Work for the current command that must run once, on any thread, before <see cref="Continue"/>. Usually null.</summary>
    public Action? BackgroundWork => _forked is { } forked ? forked.Run : null;

    /// <summary>The damaged value that the current command needs, or null. <see cref="Continue"/> tries the command again.</summary>
    public StoredValue? BlockingValue { get; private set; }

    /// <summary>The damage in an index file that the current command waits for, or null.</summary>
    public IOException? IndexFailure { get; private set; }

    private PreparedWrite Prepared => new(_revision, _compacted.Horizon, Gaps, _answerLimitBytes, _answerMemory);

    /// <summary>Ends a blocked command with an error. Only a sole member may do this, because others would apply it.</summary>
    public CommandResult RefuseBlocked()
    {
        (BlockingValue, IndexFailure, _retry) = (null, null, null);
        return Remember(Refusal.ValueLost.At(_revision))!;
    }

    /// <summary>A node with processors applies commands on a thread of its own, so a processor may wait for the disk.</summary>
    private CommandResult? Write(long index, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        try
        {
            using var reads = DiskReads.Forbid(kind != CommandKind.Process);
            return kind switch
            {
                CommandKind.Put => Put(request),
                CommandKind.DeleteRange => DeleteRange(request),
                CommandKind.Txn => Txn(request),
                CommandKind.Process => Process(index, request),
                _ => Complete(JournalCommands.Apply(_index, kind, request, _revision + 1, _level)),
            };
        }
        catch (ValueUnavailableException failure)
        {
            return failure.Problem == ValueProblem.NotCached ? Fork(kind, request) : BlockWrite(failure, index, kind, request);
        }
    }

    private CommandResult Put(ReadOnlyMemory<byte> request) =>
        PutFields.Read(request, out var fields) is { } refusal
            ? refusal.At(_revision)
            : Complete(Prepared.Apply(_index, fields, isFinal: true));

    private CommandResult? PutAll(long index, PutBatch batch)
    {
        KeyVersion?[] replaced;
        try
        {
            using var reads = DiskReads.Forbid(true);
            replaced = PutRun.FindReplaced(_index, batch);
        }
        catch (ValueUnavailableException)
        {
            return ForkSearch(index, batch);
        }

        return PutAll(index, batch, replaced);
    }

    private CommandResult? ForkSearch(long index, PutBatch batch)
    {
        KeyVersion?[] replaced = [];
        return Fork(Find, () => PutAll(index, batch, replaced));

        WriteOutcome Find(PreparedWrite state, KeyIndex keys)
        {
            replaced = PutRun.FindReplaced(keys, batch);
            return default;
        }
    }

    private CommandResult PutAll(long index, PutBatch batch, KeyVersion?[] replaced)
    {
        var run = new PutRun(_index, _auth, _alarms, _writes, _revision);
        var result = run.Execute(index, batch, replaced);
        var puts = run.Revision - _revision;
        _revision = run.Revision;
        _view = null;
        Drop(DropsPerStep + (2 * puts));
        return result;
    }

    private CommandResult? DeleteRange(ReadOnlyMemory<byte> request)
    {
        if (DeleteRangeFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        var count = _index.Count(fields.Interval);
        if (count == 0) return Answer(default);

        // Building a long response would delay the other actors.
        if (_index.HasFiles ? count > MaxDirectDeletes : fields.WantsPrevious && count > DeletesPerStep)
            return Fork(CommandKind.DeleteRange, request);

        if (_index.HasFiles && !AreShort(KeyValueEdits.FindKeys(_index, fields.Interval), count))
            return Fork(CommandKind.DeleteRange, request);
        return KeyValueAnswer.DeleteRange(_index, fields, count, _answerLimitBytes, _answerMemory) is { } answer
            ? Delete(KeyValueEdits.FindKeys(_index, fields.Interval), count, answer, _index.Leases)
            : Refusal.AnswerTooLarge.At(_revision);
    }

    private CommandResult? Txn(ReadOnlyMemory<byte> request)
    {
        if (TxnFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        if (CheckShare(_index, request) is { } misrouted) return misrouted.At(_revision);
        return RequestCost.IsExpensiveWrite(fields, _index)
            ? Fork(CommandKind.Txn, request)
            : Complete(Prepared.Apply(_index, fields));
    }

    private Refusal? CheckShare(IKeyReader index, ReadOnlyMemory<byte> txn) =>
        _level >= FeatureLevel.JournalClusters ? ShareGuard.CheckTxn(index, txn) : null;

    private CommandResult? Fork(CommandKind kind, ReadOnlyMemory<byte> request) => Fork((prepared, fork) =>
    {
        if (Command.IsForJournal(kind)) return JournalCommands.Apply(fork, kind, request, prepared.Revision + 1, _level);
        return kind == CommandKind.Txn && CheckShare(fork, request) is { } misrouted ? new(misrouted) : prepared.Apply(fork, kind, request);
    });

    private CommandResult? Fork(Func<PreparedWrite, KeyIndex, WriteOutcome> write, Func<CommandResult?>? then = null)
    {
        _view = View;
        _forked = new(_index.Fork(_index.HasFiles ? Values?.Options : null), write) { Prepared = Prepared, Then = then };
        return null;
    }

    private CommandResult? BlockWrite(IOException failure, long index, CommandKind kind, ReadOnlyMemory<byte> request) =>
        Block(failure, () => Write(index, kind, request));

    private CommandResult? Block(IOException failure, Func<CommandResult?> retry)
    {
        if (failure is ValueUnavailableException { Problem: not ValueProblem.Damaged })
            throw new InvalidOperationException("A file of the current state has been freed.", failure);
        (_view, _retry) = (View, retry);
        BlockingValue = (failure as ValueUnavailableException)?.Value;
        IndexFailure = BlockingValue is null ? failure : null;
        return null;
    }

    private CommandResult? Unblock(Func<CommandResult?> retry)
    {
        (BlockingValue, IndexFailure, _retry) = (null, null, null);
        return retry();
    }

    private CommandResult? Adopt(ForkedWrite forked)
    {
        _forked = null;
        if (forked.Failure is { } failure) return Block(failure, () => Fork(forked.Write, forked.Then));
        var outcome = forked.Outcome ?? throw new InvalidOperationException("The background work of the command has not run.");
        if (outcome.Refusal is null && forked.Then is { } then) return then();
        if (!outcome.HasChanged) return Complete(outcome);
        _index.Adopt(forked.Index);
        ShowWatches();
        return WriteInSteps(keysToDelete: [], outcome.Answer);
    }

    private CommandResult Complete(in WriteOutcome outcome)
    {
        if (outcome.HasChanged) AdvanceRevision();
        return outcome.Refusal?.At(_revision) ?? ToResult(outcome.Answer);
    }
}
