using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// Encodes and decodes the head of a persistence ID in the Akka.Persistence journal, which is its highest sequence number. The head is the
/// first field of the <see cref="IdRecord"/>.
/// </summary>
internal static class Head
{
    public static ByteString Encode(long sequenceNr) => new PackedWriter(1 + sizeof(long)).FixedNumber(sequenceNr).ToValue();

    public static long Decode(KeyValue? entry) => IdRecord.Decode(entry).Head;

    /// <summary>
    /// Returns the head that a persistence ID had when it moved here from another cluster, given its entry in the list of persistence IDs.
    /// Zero if the ID was created in this cluster.
    /// </summary>
    public static long DecodeEarlier(KeyValue? listed) => listed is null ? 0 : DecodeEarlier(listed.Key.Span, listed.Value.Span);

    /// <inheritdoc cref="DecodeEarlier(KeyValue)"/>
    public static long DecodeEarlier(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new PackedReader(key, value);

        // Skip the persistence ID.
        reader.Bytes();
        return reader.IsAtEnd ? 0 : reader.Number();
    }
}
