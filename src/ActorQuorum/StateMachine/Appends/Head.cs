using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The highest sequence number of a persistence id. It is the first field of the <see cref="IdRecord"/>.</summary>
internal static class Head
{
    public static ByteString Encode(long sequenceNr) => new PackedWriter(1 + sizeof(long)).FixedNumber(sequenceNr).ToValue();

    public static long Decode(KeyValue? entry) => IdRecord.Decode(entry).Head;

    /// <summary>Returns the head that an id had in earlier clusters, from its entry in the list of ids. Zero if it began here.</summary>
    public static long DecodeEarlier(KeyValue? listed) => listed is null ? 0 : DecodeEarlier(listed.Key.Span, listed.Value.Span);

    /// <inheritdoc cref="DecodeEarlier(KeyValue)"/>
    public static long DecodeEarlier(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new PackedReader(key, value);
        reader.Bytes();
        return reader.IsAtEnd ? 0 : reader.Number();
    }
}
