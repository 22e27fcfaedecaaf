using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Responses;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>
/// Executes the operations of an etcd transaction along the branches that <see cref="TxnPath"/> has chosen, and collects their responses.
/// All writes share one new revision, and a range sees the txn's earlier writes.
/// </summary>
/// <remarks>For a txn that writes, <paramref name="index"/> must also implement <see cref="IKeyIndex"/>.</remarks>
internal sealed class TxnExecutor(IKeyReader index, long revision, long responseLimitBytes, MemoryBudget? memory) : IDisposable
{
    private readonly IKeyIndex? _editor = index as IKeyIndex;
    private TxnResponseBuilder? _responseBuilder;
    private long _bytesLeft = responseLimitBytes;

    public Rejection? Rejection { get; private set; }

    public bool HasChanged { get; private set; }

    private IKeyIndex Editor => _editor ?? throw new InvalidOperationException("A read-only txn cannot write.");

    private MemoryBudget? PartMemory => _responseBuilder?.PartMemory;

    private long NewRevision => revision + 1;

    private long CurrentRevision => HasChanged ? NewRevision : revision;

    /// <summary>Executes <paramref name="txn"/>. Returns null if an operation fails. The caller must then undo the writes.</summary>
    public TxnResponseBuilder? Execute(TxnFields txn, TxnPath path)
    {
        var isSuccess = path.Next();
        _responseBuilder = new(isSuccess, path.Operations, revision, memory);
        return TryExecute(txn.Body.Branch(isSuccess), path, _responseBuilder) ? _responseBuilder : null;
    }

    /// <summary>Releases the memory reserved for the partial responses. Encode the full response first.</summary>
    public void Dispose() => _responseBuilder?.Dispose();

    private bool TryExecute(RepeatedMessages<TxnOperation> branch, TxnPath path, TxnResponseBuilder responseBuilder)
    {
        foreach (var operation in branch)
        {
            if (operation.Kind == TxnOperationKind.Txn)
            {
                var nested = responseBuilder.BeginNested(path.Next());
                if (!TryExecute(operation.Nested.Branch(nested.IsSuccess), path, responseBuilder)) return false;
                responseBuilder.EndNested(nested);
                continue;
            }

            if (Execute(operation, out var returnsKeys) is not { } response) return false;
            if (returnsKeys) _bytesLeft -= response.SizeBytes;
            if (_bytesLeft < 0)
            {
                Rejection = Rejection.ResponseTooLarge;
                return false;
            }

            responseBuilder.Add(operation.Kind, HasChanged, response);
        }

        return true;
    }

    private EncodedResponse? Execute(in TxnOperation operation, out bool returnsKeys)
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

    private EncodedResponse? Range(in RangeFields range)
    {
        // Once the txn has written, a read at the txn's starting revision is a historical read.
        var readRevision = range.Revision <= 0 || range.Revision == CurrentRevision ? IKeyReader.Newest : range.Revision;
        var payload = RangeResponseBuilder.Encode(index, range, readRevision, _bytesLeft, PartMemory, isQuery: _editor is null);
        Rejection = payload is null ? Rejection.ResponseTooLarge : null;
        return payload;
    }

    private EncodedResponse? Put(in PutFields put)
    {
        var payload = KeyValueEdits.Put(Editor, put, NewRevision, PartMemory);

        // The put fails only if it sets ignore_value or ignore_lease for a key that this txn has deleted. etcd crashes in that case.
        Rejection = payload is null ? Rejection.NoSuchKey : null;
        HasChanged |= payload is not null;
        return payload;
    }

    private EncodedResponse? DeleteRange(in DeleteRangeFields delete)
    {
        var payload = KeyValueEdits.DeleteRange(Editor, delete, NewRevision, _bytesLeft, PartMemory, out var deleted);
        Rejection = payload is null ? Rejection.ResponseTooLarge : null;
        HasChanged |= deleted > 0;
        return payload;
    }
}
