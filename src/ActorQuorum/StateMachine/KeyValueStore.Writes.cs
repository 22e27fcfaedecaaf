using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <content>Applies puts, deletes and transactions: at once, on another thread, or when a damaged value has been healed.</content>
internal sealed partial class KeyValueStore
{
    private ForkedWrite? _forked;

    /// <summary>The command that is forked or blocked.</summary>
    private (long Index, CommandKind Kind, ReadOnlyMemory<byte> Request) _postponed;

    /// <summary>Work for the current command that must run once, on any thread, before <see cref="Continue"/>. Usually null.</summary>
    public Action? BackgroundWork => _forked is { } forked ? forked.Run : null;

    /// <summary>The damaged value that the current command needs, or null. <see cref="Continue"/> tries the command again.</summary>
    public StoredValue? BlockingValue { get; private set; }

    private PreparedWrite Prepared => new(_revision, _compacted.Value, Gaps, _answerLimitBytes, _answerMemory);

    /// <summary>Ends a blocked command with an error. Only a sole member may do this, because others would apply it.</summary>
    public CommandResult RefuseBlocked()
    {
        (BlockingValue, _postponed) = (null, default);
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
                CommandKind.DeleteRange => DeleteRange(index, request),
                CommandKind.Txn => Txn(index, request),
                _ => Process(index, request),
            };
        }
        catch (ValueUnavailableException failure)
        {
            Postpone(index, kind, request);
            return failure.Problem == ValueProblem.NotCached ? Fork() : Block(failure);
        }
    }

    private CommandResult Put(ReadOnlyMemory<byte> request) =>
        PutFields.Read(request, out var fields) is { } refusal ? refusal.At(_revision) : Complete(Prepared.Apply(_index, fields));

    private CommandResult? DeleteRange(long index, ReadOnlyMemory<byte> request)
    {
        if (DeleteRangeFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        var count = _index.Current.Count(fields.Interval);
        if (count == 0) return Answer(default);

        // Building a long response would delay the other actors.
        if (fields.WantsPrevious && count > DeletesPerStep)
        {
            Postpone(index, CommandKind.DeleteRange, request);
            return Fork();
        }

        return KeyValueAnswer.DeleteRange(_index.Current, fields, count, _answerLimitBytes, _answerMemory) is { } answer
            ? Delete(KeyValueEdits.FindKeys(_index, fields.Interval), count, answer, _index.Leases)
            : Refusal.AnswerTooLarge.At(_revision);
    }

    private CommandResult? Txn(long index, ReadOnlyMemory<byte> request)
    {
        if (TxnFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        if (!RequestCost.IsExpensiveWrite(fields, _index.Current)) return Complete(Prepared.Apply(_index, fields));
        Postpone(index, CommandKind.Txn, request);
        return Fork();
    }

    private void Postpone(long index, CommandKind kind, ReadOnlyMemory<byte> request) =>
        (_view, _postponed) = (View, (index, kind, request));

    private CommandResult? Fork()
    {
        _forked = new(Prepared, _index.Fork(), _postponed.Kind, _postponed.Request);
        return null;
    }

    private CommandResult? Block(ValueUnavailableException failure)
    {
        BlockingValue = failure is { Problem: ValueProblem.Damaged, Value: { } value }
            ? value
            : throw new InvalidOperationException("A value of the current state has been freed.", failure);
        return null;
    }

    private CommandResult? Unblock()
    {
        BlockingValue = null;
        return Write(_postponed.Index, _postponed.Kind, _postponed.Request);
    }

    private CommandResult? Adopt(ForkedWrite forked)
    {
        _forked = null;
        if (forked.Failure is { } failure) return Block(failure);
        _postponed = default;
        var outcome = forked.Outcome ?? throw new InvalidOperationException("The background work of the command has not run.");
        if (!outcome.HasChanged) return Complete(outcome);
        _index.Adopt(forked.Index);
        return WriteInSteps(keysToDelete: [], outcome.Answer);
    }

    private CommandResult Complete(in WriteOutcome outcome)
    {
        if (outcome.HasChanged) AdvanceRevision();
        return outcome.Refusal?.At(_revision) ?? ToResult(outcome.Answer);
    }
}
