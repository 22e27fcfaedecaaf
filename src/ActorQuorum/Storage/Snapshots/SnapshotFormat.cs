namespace ActorQuorum.Durability.Snapshots;

/// <summary>
/// The constants of the snapshot file format: a header, checksummed blocks of state, a trailer, zero padding and a SHA-256 hash
/// (docs/internals/formats.md, "A snapshot").
/// </summary>
internal static class SnapshotFormat
{
    /// <summary>The size of a block's length and CRC.</summary>
    public const int BlockHeaderBytes = 8;

    /// <summary>The maximum block size. The limit exists because a reader holds a whole block in memory to verify it.</summary>
    public const int MaxBlockBytes = 1 << 20;

    public const int BlockBytes = 256 << 10;

    /// <summary>The size of the trailer: a zero block length, a CRC and the length of the whole file.</summary>
    public const int TrailerBytes = 16;

    /// <summary>
    /// The file is zero-padded to a multiple of this size before the hash is appended. etcd clients use the resulting file length to
    /// detect that a hash is present.
    /// </summary>
    public const int Alignment = 512;

    /// <summary>The size of the SHA-256 hash.</summary>
    public const int HashBytes = 32;

    /// <summary>The length of a file whose blocks have the size <see cref="BlockBytes"/>.</summary>
    public static long GetFileLength(int headerBytes, long stateBytes) =>
        GetFileLength(headerBytes + stateBytes + ((stateBytes + BlockBytes - 1) / BlockBytes * BlockHeaderBytes));

    public static long GetFileLength(long blocksEnd) =>
        ((blocksEnd + TrailerBytes + Alignment - 1) / Alignment * Alignment) + HashBytes;
}
