using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Builds a TxnResponse without its header. As in etcd, the response to each operation has its own header, which contains the store's
/// revision after that operation. The header of a nested txn is empty.
/// </summary>
internal sealed class TxnAnswer(bool isSuccess)
{
    private const int HeaderField = 1;
    private const int HeaderRevisionField = 3;
    private const int ResponsesField = 3;

    private readonly List<Part> _parts = [];
    private long _sizeBytes = WireWriter.NumberFieldSize(isSuccess ? 1UL : 0);
    private bool _isWritten = true;

    public void Add(TxnOperationKind kind, long revision, EncodedAnswer answer)
    {
        _isWritten &= answer.IsWritten;
        Add(new Part(kind, revision, answer, null));
    }

    /// <summary>Adds the response of a nested txn, which must not be modified afterwards.</summary>
    public void Add(TxnAnswer nested)
    {
        _isWritten &= nested._isWritten;
        Add(new Part(TxnOperationKind.Txn, 0, default, nested));
    }

    public EncodedAnswer Encode(MemoryBudget? memory)
    {
        if (!_isWritten || !KeyValueAnswer.TryAllocate(_sizeBytes, memory, out var payload))
        {
            return new(_sizeBytes, default);
        }

        using var charge = new KeyValueAnswer.Charge(payload, memory);
        var writer = new WireWriter(payload);
        Write(ref writer);
        return new(_sizeBytes, payload);
    }

    private void Add(Part part)
    {
        _parts.Add(part);
        _sizeBytes += WireWriter.LengthFieldSize(WireWriter.LengthFieldSize(part.SizeBytes));
    }

    private void Write(ref WireWriter writer)
    {
        writer.Number(2, isSuccess ? 1UL : 0);
        foreach (var part in _parts)
        {
            writer.Length(ResponsesField, (int)WireWriter.LengthFieldSize(part.SizeBytes));
            writer.Length((int)part.Kind, (int)part.SizeBytes);
            writer.Length(HeaderField, part.HeaderSizeBytes);
            writer.Number(HeaderRevisionField, part.Revision);
            writer.Raw(part.Answer.Bytes.Span);
            part.Nested?.Write(ref writer);
        }
    }

    private readonly record struct Part(TxnOperationKind Kind, long Revision, EncodedAnswer Answer, TxnAnswer? Nested)
    {
        public int HeaderSizeBytes => WireWriter.NumberFieldSize((ulong)Revision);

        public long SizeBytes => WireWriter.LengthFieldSize(HeaderSizeBytes) + Answer.SizeBytes + (Nested?._sizeBytes ?? 0);
    }
}
