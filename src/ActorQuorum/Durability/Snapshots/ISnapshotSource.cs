using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>Supplies the state of a state machine as a stream of bytes. Checksums are verified before any bytes are returned.</summary>
internal interface ISnapshotSource
{
    /// <summary>An upper bound on the remaining bytes, used to reject a corrupt length before memory is allocated for it.</summary>
    long MaxRemainingBytes { get; }

    /// <summary>Fills <paramref name="into"/> with the next bytes.</summary>
    /// <exception cref="SnapshotDamagedException">The snapshot is truncated or damaged.</exception>
    void Read(Span<byte> into);

    /// <inheritdoc cref="Read"/>
    byte ReadByte()
    {
        byte next = 0;
        Read(new(ref next));
        return next;
    }

    /// <summary>Skips the next value if it can be read from the disk later. Returns null if its bytes must be read now.</summary>
    ValueReference? ReadReference(long length) => null;

    /// <summary>Creates an exception for data that has a valid checksum but invalid content.</summary>
    SnapshotDamagedException Damaged(string problem);

    /// <summary>Creates an exception for data that has a valid checksum but a format that this release does not know.</summary>
    NewerFormatException Newer(string problem);
}
