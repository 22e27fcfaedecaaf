using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Answers;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>
/// Executes the operations of an etcd transaction along the branches that <see cref="TxnPath"/> has chosen, and collects their responses.
/// All writes share one new revision, and a range sees the txn's earlier writes.
/// </summary>
internal sealed class TxnRun : IDisposable
{
    private readonly IKeyIndex? _editor;
    private readonly long _revision;
    private readonly MemoryBudget? _memory;
    private TxnAnswer? _answer;
    private long _bytesLeft;

    /// <summary>For a txn that writes, <paramref name="index"/> must also implement <see cref="IKeyIndex"/>.</summary>
    public TxnRun(IKeyReader index, long revision, long answerLimitBytes, MemoryBudget? memory)
    {
        _memory = memory;
        Index = index;
        _editor = index as IKeyIndex;
        _revision = revision;
        _bytesLeft = answerLimitBytes;
    }

    public Refusal? Refusal { get; private set; }

    public bool HasChanged { get; private set; }

    private IKeyReader Index { get; }

    private IKeyIndex Editor => _editor ?? throw new InvalidOperationException("A read-only txn cannot write.");

    private MemoryBudget? PartMemory => _answer?.PartMemory;

    private long NewRevision => _revision + 1;

    private long CurrentRevision => HasChanged ? NewRevision : _revision;

    /// <summary>Executes <paramref name="txn"/>. Returns null if an operation fails. The caller must then undo the writes.</summary>
    public TxnAnswer? Execute(TxnFields txn, TxnPath path)
    {
        var isSuccess = path.Next();
        _answer = new(isSuccess, path.Operations, _revision, _memory);
        return TryExecute(txn.Body.Branch(isSuccess), path, _answer) ? _answer : null;
    }

    /// <summary>Releases the memory reserved for the partial responses. Encode the full response first.</summary>
    public void Dispose() => _answer?.Dispose();

    private bool TryExecute(RepeatedMessages<TxnOperation> branch, TxnPath path, TxnAnswer answer)
    {
        foreach (var operation in branch)
        {
            if (operation.Kind == TxnOperationKind.Txn)
            {
                var nested = answer.BeginNested(path.Next());
                if (!TryExecute(operation.Nested.Branch(nested.IsSuccess), path, answer)) return false;
                answer.EndNested(nested);
                continue;
            }

            if (Execute(operation, out var returnsKeys) is not { } response) return false;
            if (returnsKeys) _bytesLeft -= response.SizeBytes;
            if (_bytesLeft < 0)
            {
                Refusal = Refusal.AnswerTooLarge;
                return false;
            }

            answer.Add(operation.Kind, HasChanged, response);
        }

        return true;
    }

    private EncodedAnswer? Execute(in TxnOperation operation, out bool returnsKeys)
    {
        switch (operation.Kind)
        {
            case TxnOperationKind.Range:
                RangeFields.Read(operation.Request, out var range);
                returnsKeys = true;
                return Range(range);

            case TxnOperationKind.Put:
                PutFields.Read(operation.Request, out var put);
                returnsKeys = put.WantsPrevious;
                return Put(put);

            case TxnOperationKind.DeleteRange:
                DeleteRangeFields.Read(operation.Request, out var delete);
                returnsKeys = delete.WantsPrevious;
                return DeleteRange(delete);

            default:
                throw new InvalidOperationException($"Unexpected operation kind {operation.Kind} in a validated transaction.");
        }
    }

    private EncodedAnswer? Range(in RangeFields range)
    {
        // Once the txn has written, a read at the txn's starting revision is a historical read.
        var readRevision = range.Revision <= 0 || range.Revision == CurrentRevision ? IKeyReader.Newest : range.Revision;
        var payload = RangeAnswer.Encode(Index, range, readRevision, _bytesLeft, PartMemory, isQuery: _editor is null);
        Refusal = payload is null ? Refusal.AnswerTooLarge : null;
        return payload;
    }

    private EncodedAnswer? Put(in PutFields put)
    {
        var payload = KeyValueEdits.Put(Editor, put, NewRevision, PartMemory);

        // The put fails only if it sets ignore_value or ignore_lease for a key that this txn has deleted. etcd crashes in that case.
        Refusal = payload is null ? Refusal.NoSuchKey : null;
        HasChanged |= payload is not null;
        return payload;
    }

    private EncodedAnswer? DeleteRange(in DeleteRangeFields delete)
    {
        var payload = KeyValueEdits.DeleteRange(Editor, delete, NewRevision, _bytesLeft, PartMemory, out var deleted);
        Refusal = payload is null ? Refusal.AnswerTooLarge : null;
        HasChanged |= deleted > 0;
        return payload;
    }
}
