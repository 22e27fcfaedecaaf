namespace ActorQuorum.Durability.Snapshots;

/// <summary>Receives the state of a state machine as a stream of bytes. The snapshot writer splits it into blocks with checksums.</summary>
internal interface ISnapshotSink
{
    long WrittenBytes { get; }

    void Write(ReadOnlySpan<byte> bytes);
}
