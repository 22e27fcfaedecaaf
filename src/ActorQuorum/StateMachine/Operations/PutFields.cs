using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>The fields of a PutRequest. Byte fields are slices of the request.</summary>
internal struct PutFields : IWireFields
{
    public ReadOnlyMemory<byte> Key { get; private set; }

    public ReadOnlyMemory<byte> Value { get; private set; }

    /// <summary>The lease for the key; zero for none.</summary>
    public long Lease { get; private set; }

    /// <summary>Whether the response must contain the replaced version.</summary>
    public bool WantsPrevious { get; private set; }

    /// <summary>Whether the key keeps its current value.</summary>
    public bool IgnoresValue { get; private set; }

    /// <summary>Whether the key keeps its current lease.</summary>
    public bool IgnoresLease { get; private set; }

    /// <summary>Whether the key must exist.</summary>
    public readonly bool NeedsPrevious => IgnoresValue || IgnoresLease;

    public static Rejection? Read(ReadOnlyMemory<byte> request, out PutFields fields) =>
        !WireFields.TryRead(request, out fields) ? Rejection.MalformedMessage
        : fields.Key.IsEmpty ? Rejection.NoKey
        : fields.IgnoresValue && !fields.Value.IsEmpty ? Rejection.ValueProvided
        : fields.IgnoresLease && fields.Lease != 0 ? Rejection.LeaseProvided
        : null;

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag is the field number shifted left by three bits, combined with the wire type.
        switch (reader.Tag)
        {
            case 1 << 3 | (uint)WireType.Length:
                Key = reader.Bytes(message);
                return true;
            case 2 << 3 | (uint)WireType.Length:
                Value = reader.Bytes(message);
                return true;
            case 3 << 3 | (uint)WireType.Varint:
                Lease = reader.Number();
                return true;
            case 4 << 3 | (uint)WireType.Varint:
                WantsPrevious = reader.Bool();
                return true;
            case 5 << 3 | (uint)WireType.Varint:
                IgnoresValue = reader.Bool();
                return true;
            case 6 << 3 | (uint)WireType.Varint:
                IgnoresLease = reader.Bool();
                return true;
            default:
                return false;
        }
    }
}
