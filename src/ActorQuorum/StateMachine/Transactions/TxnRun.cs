using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>Executes a txn along its chosen path. All writes share one new revision, and a range sees the txn's earlier writes.</summary>
internal sealed class TxnRun : IDisposable
{
    private readonly IKeyIndex? _editor;
    private readonly long _revision;
    private readonly MemoryBudget? _memory;
    private MemoryBudget? _partMemory;
    private long _partBytes;
    private long _reservedBytes;
    private long _bytesLeft;

    /// <summary>Only a txn that writes needs an <see cref="IKeyIndex"/>.</summary>
    public TxnRun(IKeyReader index, long revision, long answerLimitBytes, MemoryBudget? memory)
    {
        _memory = memory;
        _partMemory = memory?.ForParts;
        (Index, _editor) = (index, index as IKeyIndex);
        _revision = revision;
        _bytesLeft = answerLimitBytes;
    }

    public Refusal? Refusal { get; private set; }

    public bool HasChanged { get; private set; }

    private IKeyReader Index { get; }

    private IKeyIndex Editor => _editor ?? throw new InvalidOperationException("A read-only txn cannot write.");

    private long NewRevision => _revision + 1;

    private long CurrentRevision => HasChanged ? NewRevision : _revision;

    /// <summary>Executes <paramref name="txn"/>. Returns null if an operation fails. The caller must then undo the writes.</summary>
    public TxnAnswer? Execute(TxnFields txn, TxnPath path)
    {
        var isSuccess = path.Next();
        var answer = new TxnAnswer(isSuccess);
        foreach (ref readonly var operation in txn.Branch(isSuccess))
        {
            if (operation.Kind == TxnOperationKind.Txn)
            {
                if (Execute(operation.Inner, path) is not { } nested)
                {
                    return null;
                }

                answer.Add(nested);
                continue;
            }

            if (Execute(operation) is not { } result)
            {
                return null;
            }

            _bytesLeft -= operation.ReturnsKeys ? result.SizeBytes : 0;
            if (_bytesLeft < 0)
            {
                Refusal = Refusal.AnswerTooLarge;
                return null;
            }

            answer.Add(operation.Kind, CurrentRevision, Reserve(result));
        }

        return answer;
    }

    /// <summary>Releases the memory reserved for the partial responses. Encode the full response first.</summary>
    public void Dispose()
    {
        _memory?.Return(_reservedBytes);
        _reservedBytes = 0;
    }

    /// <summary>
    /// Charges one operation's response to the memory budget. Once the budget is exhausted, the remaining operations still run, but only
    /// the sizes of their responses are computed.
    /// </summary>
    private EncodedAnswer Reserve(EncodedAnswer part)
    {
        if (_partMemory is null || part.SizeBytes == 0) return part;
        _partBytes += part.SizeBytes;
        if (part.IsWritten && _partBytes <= MemoryBudget.SmallBytes) return part;
        if (part.IsWritten && _memory!.TryTake(part.SizeBytes))
        {
            _reservedBytes += part.SizeBytes;
            return part;
        }

        _partMemory = null;
        return part with { Bytes = default };
    }

    private EncodedAnswer? Execute(in TxnOperation operation)
    {
        switch (operation.Kind)
        {
            case TxnOperationKind.Range:
                RangeFields.Read(operation.Request, out var range);
                return Range(range);

            case TxnOperationKind.Put:
                PutFields.Read(operation.Request, out var put);
                return Put(put);

            case TxnOperationKind.DeleteRange:
                DeleteRangeFields.Read(operation.Request, out var delete);
                return DeleteRange(delete);

            default:
                throw new InvalidOperationException($"Unexpected operation kind {operation.Kind} in a validated transaction.");
        }
    }

    private EncodedAnswer? Range(in RangeFields range)
    {
        // Once the txn has written, a read at the txn's starting revision is a historical read.
        var readRevision = range.Revision <= 0 || range.Revision == CurrentRevision ? IKeyReader.Newest : range.Revision;
        var payload = RangeAnswer.Encode(Index, range, readRevision, _bytesLeft, _partMemory, isQuery: _editor is null);
        Refusal = payload is null ? Refusal.AnswerTooLarge : null;
        return payload;
    }

    private EncodedAnswer? Put(in PutFields put)
    {
        var payload = KeyValueEdits.Put(Editor, put, NewRevision, _partMemory);

        // The put fails only if it sets ignore_value or ignore_lease for a key that this txn has deleted. etcd crashes in that case.
        Refusal = payload is null ? Refusal.NoSuchKey : null;
        HasChanged |= payload is not null;
        return payload;
    }

    private EncodedAnswer? DeleteRange(in DeleteRangeFields delete)
    {
        var payload = KeyValueEdits.DeleteRange(Editor, delete, NewRevision, _bytesLeft, _partMemory, out var deleted);
        Refusal = payload is null ? Refusal.AnswerTooLarge : null;
        HasChanged |= deleted > 0;
        return payload;
    }
}
