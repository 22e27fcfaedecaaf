using ActorQuorum.Commands;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>The fields of a DeleteRangeRequest. Byte fields are slices of the request.</summary>
internal struct DeleteRangeFields : IWireFields
{
    private KeyInterval _interval;

    public readonly KeyInterval Interval => _interval;

    /// <summary>Whether the response must contain the deleted versions.</summary>
    public bool WantsPrevious { get; private set; }

    public static Rejection? Read(ReadOnlyMemory<byte> request, out DeleteRangeFields fields) =>
        !WireFields.TryRead(request, out fields) ? Rejection.MalformedMessage
        : fields.Interval.Start.IsEmpty ? Rejection.NoKey
        : null;

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        if (_interval.TryReadField(ref reader, message))
        {
            return true;
        }

        // A protobuf tag is the field number shifted left by three bits, combined with the wire type. Field 3 is prev_kv.
        if (reader.Tag != (3 << 3 | (uint)WireType.Varint))
        {
            return false;
        }

        WantsPrevious = reader.Bool();
        return true;
    }
}
