using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>Receives the state of a state machine as a stream of bytes. The snapshot writer splits it into blocks with checksums.</summary>
internal interface ISnapshotSink
{
    long WrittenBytes { get; }

    void Write(ReadOnlySpan<byte> bytes);

    /// <summary>Writes the bytes of a value, or a reference to them.</summary>
    /// <exception cref="ValueUnavailableException">The value is damaged.</exception>
    void WriteValue(StoredValue value) => Write(value.Read(keeps: false).Span);
}
