using ActorQuorum.Files;

namespace ActorQuorum.Snapshots;

/// <summary>Returns the state of a state machine as a stream of bytes. The checksums of all returned bytes were verified.</summary>
internal interface ISnapshotSource
{
    /// <summary>An upper limit for the remaining bytes. A larger size in the stream is rejected before memory is allocated.</summary>
    long MaxRemainingBytes { get; }

    /// <summary>Fills <paramref name="into"/> with the next bytes.</summary>
    /// <exception cref="SnapshotDamagedException">There are fewer bytes, or they are damaged.</exception>
    void Read(Span<byte> into);

    /// <summary>Creates an exception for data with a valid checksum but an impossible content.</summary>
    SnapshotDamagedException Damaged(string what);
}
