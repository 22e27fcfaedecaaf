using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

// The interfaces between the snapshot files and the state machine. An IStateCapture serializes a state to an ISnapshotSink, and an
// IStateRestore deserializes it from an ISnapshotSource.

/// <summary>
/// A point-in-time state that can be written to a snapshot while commands are being applied. Compacted versions stay in memory until the
/// capture is disposed. Any thread can write or dispose the capture.
/// </summary>
internal interface IStateCapture : IDisposable
{
    /// <summary>Whether the state has values on the disk, and its feature level allows a snapshot to refer to them.</summary>
    bool AllowsReferences { get; }

    /// <summary>
    /// The approximate number of bytes that the capture has flushed to SSTables, in addition to what it wrote to the sink.
    /// </summary>
    long IndexBytes => 0;

    /// <summary>Called in the <c>MaintenanceActor</c> when this state has been committed as the node's newest snapshot.</summary>
    void OnCommitted(SnapshotReferences references)
    {
    }

    /// <summary>Writes the next part of the state, which can slightly exceed <paramref name="budgetBytes"/>.</summary>
    /// <returns>Whether there is more to write.</returns>
    bool WriteNext(ISnapshotSink sink, long budgetBytes);
}

/// <summary>Receives the state of a state machine as a stream of bytes. The snapshot writer splits it into blocks with checksums.</summary>
internal interface ISnapshotSink
{
    long WrittenBytes { get; }

    void Write(ReadOnlySpan<byte> bytes);

    /// <summary>Writes the bytes of a value, or a reference to them.</summary>
    /// <exception cref="ValueUnavailableException">The value is corrupt.</exception>
    void WriteValue(StoredValue value) => Write(value.Read(fillsCache: false).Span);
}

/// <summary>
/// Loads a state from a snapshot in two phases, so that the slow reading can run while the current state is still in use.
/// </summary>
internal interface IStateRestore
{
    /// <summary>Reads the whole state, on any thread. This does not change the state machine.</summary>
    /// <exception cref="SnapshotDamagedException">The snapshot does not contain a valid state.</exception>
    void Read(ISnapshotSource source);

    /// <summary>Replaces the current state with the restored state. Call this method only between commands.</summary>
    void Install();

    /// <summary>
    /// Lets the value files of the restored state be reclaimed. Call this method once that state is published, or will not be installed.
    /// </summary>
    void Release()
    {
    }
}

/// <summary>Supplies the state of a state machine as a stream of bytes. Checksums are verified before any bytes are returned.</summary>
internal interface ISnapshotSource
{
    /// <summary>An upper bound on the remaining bytes, used to reject a corrupt length before memory is allocated for it.</summary>
    long MaxRemainingBytes { get; }

    /// <summary>Fills <paramref name="into"/> with the next bytes.</summary>
    /// <exception cref="SnapshotDamagedException">The snapshot is truncated or corrupt.</exception>
    void Read(Span<byte> into);

    /// <inheritdoc cref="Read"/>
    byte ReadByte()
    {
        byte next = 0;
        Read(new(ref next));
        return next;
    }

    /// <summary>
    /// Skips the next value and returns a reference to it, if it can be read from disk later. Returns null if its bytes must be read now.
    /// </summary>
    ValueReference? ReadReference(long length) => null;

    /// <summary>Creates an exception for data that has a valid checksum but invalid content.</summary>
    SnapshotDamagedException CorruptionError(string problem);

    /// <summary>Creates an exception for data that has a valid checksum but a format that this release does not know.</summary>
    NewerFormatException NewerFormatError(string problem);
}
