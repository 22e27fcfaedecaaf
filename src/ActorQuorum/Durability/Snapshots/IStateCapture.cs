namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// A point-in-time state that can be written to a snapshot while commands are being applied. Compacted versions stay in memory until the
/// capture is disposed. Any thread can write or dispose the capture.
/// </summary>
internal interface IStateCapture : IDisposable
{
    /// <summary>Whether the state has values on the disk, and its feature level allows a snapshot to refer to them.</summary>
    bool AllowsReferences { get; }

    /// <summary>Writes the next part of the state, which can slightly exceed <paramref name="budgetBytes"/>.</summary>
    /// <returns>Whether there is more to write.</returns>
    bool WriteNext(ISnapshotSink sink, long budgetBytes);
}
