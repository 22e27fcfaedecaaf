using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Cli.Keys;

/// <summary>Computes the end of a key range in etcd's format.</summary>
internal static class KeyRange
{
    /// <summary>
    /// Returns the first key after all keys that begin with <paramref name="prefix"/>. If there is none, returns a zero byte, which means
    /// "no upper bound" to etcd.
    /// </summary>
    public static ByteString EndOfPrefix(ByteString prefix) =>
        ByteString.CopyFrom(StoreRange.StartingWith(prefix.Memory).Interval.RangeEnd.Span);
}
