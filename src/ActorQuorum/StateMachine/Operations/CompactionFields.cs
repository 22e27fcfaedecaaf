using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// The fields of a CompactionRequest. The <c>physical</c> field is ignored, because compacted revisions become unreadable immediately.
/// </summary>
internal struct CompactionFields : IWireFields
{
    /// <summary>The oldest revision that stays readable.</summary>
    public long Revision { get; private set; }

    public static Rejection? Read(ReadOnlyMemory<byte> request, out CompactionFields fields) =>
        WireFields.TryRead(request, out fields) ? null : Rejection.MalformedMessage;

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag is the field number shifted left by three bits, combined with the wire type. Field 1 is the revision.
        if (reader.Tag != (1 << 3 | (uint)WireType.Varint))
        {
            return false;
        }

        Revision = reader.Number();
        return true;
    }
}
