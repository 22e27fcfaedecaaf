using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Responses;

/// <summary>
/// Builds a TxnResponse without its header. As in etcd, the response to each operation has its own header, which contains the store's
/// revision after that operation. The header of a nested txn is empty.
/// </summary>
/// <remarks>
/// The responses are kept in one flat list, in which a nested txn precedes its operations. They are charged to the memory budget until this
/// object is disposed. If no caller is waiting, or once the budget is exhausted, only the size is computed. A small response is never
/// charged, because every member must be able to remember it for a retry.
/// </remarks>
internal sealed class TxnResponseBuilder : IDisposable
{
    private const int HeaderField = 1;
    private const int SucceededField = 2;
    private const int HeaderRevisionField = 3;
    private const int ResponsesField = 3;

    /// <summary>The encoded size of the smallest response.</summary>
    private const int MinResponseBytes = 6;

    /// <summary>The memory of one <see cref="Part"/>.</summary>
    private const int PartBytes = 8;

    /// <summary>The header of an array, and its slot in a list that doubles.</summary>
    private const int ContentOverheadBytes = 64;

    private readonly MemoryBudget? _memory;
    private readonly long _revision;
    private readonly bool _isSuccess;
    private Part[]? _parts;
    private List<ReadOnlyMemory<byte>>? _contents;
    private int _partCount;
    private long _reservedBytes;

    /// <summary>A lower bound for the size of the whole response.</summary>
    private long _minTotalBytes;

    /// <summary>The size of the innermost txn that has not ended.</summary>
    private long _sizeBytes;

    /// <param name="isSuccess">Whether the comparisons of the outermost txn are true.</param>
    /// <param name="operations">The number of operations that will run, including nested txns and their operations.</param>
    /// <param name="revision">The store's revision before the txn.</param>
    /// <param name="memory">The budget, or null if no caller is waiting.</param>
    public TxnResponseBuilder(bool isSuccess, int operations, long revision, MemoryBudget? memory)
    {
        _memory = memory;
        _revision = revision;
        _isSuccess = isSuccess;
        _sizeBytes = GetSucceededSize(isSuccess);
        _minTotalBytes = (long)operations * MinResponseBytes;
        if (memory is not null && TryReserve((long)operations * PartBytes)) _parts = new Part[operations];
    }

    /// <summary>The budget for the response to the next operation. Null if only its size is needed.</summary>
    public MemoryBudget? PartMemory => _parts is null ? null : _memory!.ForParts;

    /// <summary>Adds the response to the next operation.</summary>
    /// <param name="kind">The kind of operation.</param>
    /// <param name="hasChanged">Whether the txn has written so far.</param>
    /// <param name="response">The response without its header.</param>
    public void Add(TxnOperationKind kind, bool hasChanged, EncodedResponse response)
    {
        var part = new Part(kind, hasChanged, (int)response.SizeBytes);
        _sizeBytes += GetFieldSize(part);
        _minTotalBytes += response.SizeBytes;
        if (_parts is null) return;
        _parts[_partCount++] = part;
        if (response.SizeBytes == 0) return;
        if (!response.IsWritten || !TryReserve(response.SizeBytes + ContentOverheadBytes))
        {
            Dispose();
            return;
        }

        _contents ??= [];
        _contents.Add(response.Bytes);
    }

    /// <summary>The responses that are added until <see cref="EndNested"/> belong to the nested txn.</summary>
    public NestedTxn BeginNested(bool isSuccess)
    {
        var nested = new NestedTxn(_partCount++, isSuccess, _sizeBytes);
        _sizeBytes = GetSucceededSize(isSuccess);
        return nested;
    }

    public void EndNested(NestedTxn nested)
    {
        var part = new Part(TxnOperationKind.Txn, nested.IsSuccess, (int)_sizeBytes);
        _sizeBytes = nested.OuterBytes + GetFieldSize(part);
        _parts?[nested.PartIndex] = part;
    }

    public EncodedResponse Encode()
    {
        if (_parts is null || !KeyValueResponseEncoder.TryAllocate(_sizeBytes, _memory, out var payload)) return new(_sizeBytes, default);
        using var charge = new KeyValueResponseEncoder.ResponseReservation(payload, _memory);
        var writer = new WireWriter(payload.Span);
        writer.Number(SucceededField, _isSuccess ? 1UL : 0);
        var contentCount = 0;
        foreach (var part in _parts)
        {
            WriteHeader(ref writer, part);
            if (part.Kind == TxnOperationKind.Txn) writer.Number(SucceededField, part.Flag ? 1UL : 0);
            else if (part.SizeBytes > 0) writer.Raw(_contents![contentCount++].Span);
        }

        return new(_sizeBytes, payload);
    }

    /// <summary>Drops the collected responses and returns their memory to the budget.</summary>
    public void Dispose()
    {
        _parts = null;
        _contents = null;
        if (_reservedBytes > 0) _memory!.Return(_reservedBytes);
        _reservedBytes = 0;
    }

    private static int GetSucceededSize(bool isSuccess) => WireWriter.NumberFieldSize(isSuccess ? 1UL : 0);

    private bool TryReserve(long sizeBytes)
    {
        if (_minTotalBytes <= MemoryBudget.SmallBytes) return true;
        if (!_memory!.TryReserve(sizeBytes)) return false;
        _reservedBytes += sizeBytes;
        return true;
    }

    private void WriteHeader(ref WireWriter writer, Part part)
    {
        var sizeBytes = GetResponseSize(part);
        var revision = GetRevision(part);
        writer.Length(ResponsesField, (int)WireWriter.LengthFieldSize(sizeBytes));
        writer.Length((int)part.Kind, (int)sizeBytes);
        writer.Length(HeaderField, WireWriter.NumberFieldSize(revision));
        writer.Number(HeaderRevisionField, revision);
    }

    private ulong GetRevision(Part part) => part.Kind == TxnOperationKind.Txn ? 0 : (ulong)(part.Flag ? _revision + 1 : _revision);

    private long GetResponseSize(Part part) => WireWriter.LengthFieldSize(WireWriter.NumberFieldSize(GetRevision(part))) + part.SizeBytes;

    private long GetFieldSize(Part part) => WireWriter.LengthFieldSize(WireWriter.LengthFieldSize(GetResponseSize(part)));

    internal readonly record struct NestedTxn(int PartIndex, bool IsSuccess, long OuterBytes);

    /// <summary>The entry for one operation or nested txn in the flat list.</summary>
    /// <param name="Kind">The kind of operation.</param>
    /// <param name="Flag">For a nested txn, whether it has succeeded. Otherwise, whether the response has the new revision.</param>
    /// <param name="SizeBytes">The size of the response without its header.</param>
    private readonly record struct Part(TxnOperationKind Kind, bool Flag, int SizeBytes);
}
