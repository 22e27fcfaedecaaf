using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Reads large values on demand from an etcd snapshot that is being imported, so that they need not fit in memory. A value is contiguous in
/// etcd's bbolt file, so its location is simply its file offset.
/// </summary>
internal sealed class BoltValues(IFile file, string path) : ValueSource
{
    /// <summary>
    /// The most bytes that can follow the value in etcd's <c>KeyValue</c> message, where only the lease field comes after it.
    /// </summary>
    private const int MaxTrailingBytes = 16;

    /// <summary>
    /// Returns a reference to a value within the encoded entry at <paramref name="offset"/>, or null if the value is not near the end of
    /// the entry.
    /// </summary>
    public ValueReference? Find(ReadOnlySpan<byte> value, ReadOnlySpan<byte> entry, long offset)
    {
        var start = Math.Max(0, entry.Length - value.Length - MaxTrailingBytes);
        return entry[start..].LastIndexOf(value) is >= 0 and var at
            ? new(this, offset + start + at, value.Length, Crc32C.Append(0, value))
            : null;
    }

    public override void Read(StoredValue value, Span<byte> into, bool fillsCache)
    {
        if (file.Read(value.Reference!.Value.Location, into) < into.Length || Crc32C.Append(0, into) != value.Crc)
            throw new SnapshotRefusedException(path, "it has changed while it was being read");
    }
}
