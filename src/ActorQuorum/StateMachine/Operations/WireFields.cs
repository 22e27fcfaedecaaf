using ActorQuorum.Commands;
using ActorQuorum.Platform;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// A struct that holds the fields of one kind of protobuf request. The state machine parses requests this way, instead of with generated
/// classes, to avoid allocating and copying.
/// </summary>
internal interface IWireFields
{
    /// <summary>Reads the current field. Returns false if it is unknown. Byte fields are slices of <paramref name="message"/>.</summary>
    bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message);
}

/// <summary>Parses a protobuf message into an <see cref="IWireFields"/> struct or a generated class.</summary>
internal static class WireFields
{
    /// <summary>Returns null if the bytes are not a valid message.</summary>
    public static T? ParseOrNull<T>(this MessageParser<T> parser, ReadOnlySpan<byte> message)
        where T : class, IMessage<T>
    {
        try
        {
            return parser.ParseFrom(message);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Reads all known fields and skips the others. Returns false if the bytes are not a valid message.</summary>
    public static bool TryRead<T>(ReadOnlyMemory<byte> message, out T fields)
        where T : struct, IWireFields
    {
        fields = default;
        var reader = new WireReader(message.Span);
        while (reader.Next())
        {
            if (!fields.TryReadField(ref reader, message))
            {
                reader.Skip();
            }
        }

        return !reader.IsMalformed;
    }

    /// <summary>Reads the first two fields of RangeRequest and DeleteRangeRequest.</summary>
    public static bool TryReadField(this ref KeyInterval interval, ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag is the field number shifted left by three bits, combined with the wire type.
        if (reader.Tag == (1 << 3 | (uint)WireType.Length)) interval.Start = reader.Bytes(message);
        else if (reader.Tag == (2 << 3 | (uint)WireType.Length)) interval.RangeEnd = reader.Bytes(message);
        else return false;
        return true;
    }
}
