using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>The kind of a txn operation. The values are the field numbers in etcd's RequestOp and ResponseOp.</summary>
internal enum TxnOperationKind : byte
{
    /// <summary>The client sent an empty operation.</summary>
    None = 0,

    Range = 1,

    Put = 2,

    DeleteRange = 3,

    Txn = 4,
}

/// <summary>The fields of a RequestOp. They form a oneof: if a client sends several, the last one wins.</summary>
internal struct TxnOperation : IWireFields
{
    public TxnOperationKind Kind { get; private set; }

    /// <summary>The operation's message, as a slice of the txn request.</summary>
    public ReadOnlyMemory<byte> Request { get; private set; }

    public readonly TxnBody Nested =>
        Kind == TxnOperationKind.Txn ? new(Request) : throw new InvalidOperationException("This operation is not a txn.");

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag holds the wire type in its lowest three bits, and the field number above them.
        var number = reader.Tag >> 3;
        if ((WireType)(reader.Tag & 7) != WireType.Length || number > (uint)TxnOperationKind.Txn) return false;
        Kind = (TxnOperationKind)number;
        Request = reader.Bytes(message);
        return true;
    }

    /// <summary>Parses an operation that is not a nested txn. Returns why it is invalid, or null.</summary>
    public readonly Rejection? ReadTraits(out OperationTraits traits)
    {
        Rejection? rejection;
        switch (Kind)
        {
            case TxnOperationKind.Range:
                rejection = RangeFields.Read(Request, out var range);
                traits = new(ReturnsKeys: true, IsOnOneKey: range.Interval.IsSingle && range.Revision <= 0)
                {
                    DependsOnState = range.Revision != 0, IsSerializable = range.IsSerializable,
                };
                return rejection;
            case TxnOperationKind.Put:
                rejection = PutFields.Read(Request, out var put);
                traits = new(put.WantsPrevious, IsOnOneKey: true) { DependsOnState = put.NeedsPrevious || put.Lease != 0 };
                return rejection;
            case TxnOperationKind.DeleteRange:
                rejection = DeleteRangeFields.Read(Request, out var delete);
                traits = new(delete.WantsPrevious, delete.Interval.IsSingle);
                return rejection;
            default:
                // etcd returns this error for an empty operation.
                traits = default;
                return Rejection.NoSuchKey;
        }
    }
}

/// <summary>The properties of one txn operation that determine its cost and whether it can fail.</summary>
/// <param name="ReturnsKeys">Whether the response contains keys, so that its size depends on the content of the store.</param>
/// <param name="IsOnOneKey">Whether the operation uses only the newest version of one key.</param>
internal readonly record struct OperationTraits(bool ReturnsKeys, bool IsOnOneKey)
{
    /// <summary>
    /// Whether the operation can fail because of the store's state. That applies to a put with a lease, a put that keeps the old value or
    /// lease, and a range at a revision.
    /// </summary>
    public bool DependsOnState { get; init; }

    /// <summary>Whether the operation is a read that accepts this node's possibly stale state.</summary>
    public bool IsSerializable { get; init; }
}
