using Google.Protobuf;

namespace ActorQuorum.Cli.Keys;

/// <summary>Computes the end of a key range in etcd's format.</summary>
internal static class KeyRange
{
    private static readonly ByteString Everything = ByteString.CopyFrom(0);

    /// <summary>
    /// Returns the first key after all keys that begin with <paramref name="prefix"/>. If there is none, returns a zero byte, which means
    /// "no upper bound" to etcd.
    /// </summary>
    public static ByteString EndOfPrefix(ByteString prefix)
    {
        var end = prefix.Span.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length == 0) return Everything;
        end[^1]++;
        return ByteString.CopyFrom(end);
    }
}
