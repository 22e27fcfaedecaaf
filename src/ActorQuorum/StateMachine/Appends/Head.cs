using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The value that holds the highest sequence number of a persistence id. Only an erasure deletes it.</summary>
internal static class Head
{
    public static ByteString Encode(long sequenceNr) => new PackedWriter(1 + sizeof(long)).FixedNumber(sequenceNr).ToValue();

    public static long Decode(KeyValue? entry) => entry is null ? 0 : new PackedReader(entry).FixedNumber();

    /// <summary>Returns the head that an id had in earlier clusters, from its entry in the list of ids. Zero if it began here.</summary>
    public static long DecodeEarlier(KeyValue? listed)
    {
        if (listed is null) return 0;
        var reader = new PackedReader(listed);
        reader.Bytes();
        return reader.IsAtEnd ? 0 : reader.Number();
    }
}
