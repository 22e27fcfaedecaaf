namespace ActorQuorum.Platform;

/// <summary>Compares bytes lexicographically, which is the order of keys in the store and in etcd.</summary>
internal sealed class ByteOrder : IComparer<byte[]>, IComparer<ReadOnlyMemory<byte>>
{
    public static ByteOrder Instance { get; } = new();

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

    int IComparer<ReadOnlyMemory<byte>>.Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceCompareTo(y.Span);
}
