using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// A snapshot sink that only counts bytes and reads no values. <see cref="ExpandedSnapshot"/> uses it to compute a snapshot's length in
/// advance.
/// </summary>
internal sealed class CountingSink : ISnapshotSink
{
    private long _valueBytes;

    public long WrittenBytes { get; private set; }

    public long TotalBytes => WrittenBytes + _valueBytes;

    public void Write(ReadOnlySpan<byte> bytes) => WrittenBytes += bytes.Length;

    public void WriteValue(StoredValue value) => _valueBytes += value.ValueLength;
}
