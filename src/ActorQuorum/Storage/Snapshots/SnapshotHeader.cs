using System.Buffers.Binary;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>The header of a snapshot file (docs/internals/formats.md, "A snapshot").</summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Group">The Raft group.</param>
/// <param name="Metadata">The last entry in the snapshot, and the membership at that entry.</param>
/// <param name="Created">When the snapshot was started. This value is informational only. A time before 1970 is stored as 1970.</param>
internal sealed record SnapshotHeader(ulong ClusterId, int Group, SnapshotMetadata Metadata, DateTimeOffset Created)
{
    /// <summary>The format of a snapshot that contains all its values. Backups and transfers always have it.</summary>
    public const uint FormatVersion = 1;

    /// <summary>The format of a snapshot that refers to the value files of its data directory.</summary>
    public const uint FormatWithReferences = 2;

    /// <summary>
    /// The size of the fields before the metadata: magic number (offset 0), format (8), header length (12), cluster ID (16), creation time
    /// (24), group (32) and metadata length (36).
    /// </summary>
    public const int FixedBytes = 40;

    /// <summary>The maximum header size, which is enough for thousands of members.</summary>
    public const int MaxBytes = 1 << 20;

    private const int CrcBytes = sizeof(uint);
    private const long MaxUnixMilliseconds = 253_402_300_799_999;

    public bool HasReferences { get; init; }

    public long Index => Metadata.Index;

    public long Term => Metadata.Term;

    public ClusterLineage Lineage =>
        ClusterLineage.Of(new(ClusterId, HardState.ComputeFingerprint(Metadata.Founding)), Metadata.Membership.Lineage);

    public static ReadOnlySpan<byte> Magic => "AQSNAP\r\n"u8;

    /// <summary>Encodes the header. The last four bytes are its CRC, which seeds the CRC of the first block.</summary>
    public byte[] ToBytes()
    {
        byte[] metadata = Metadata.Encode();
        byte[] bytes = new byte[FixedBytes + metadata.Length + CrcBytes];
        if (bytes.Length > MaxBytes)
            throw new InvalidOperationException($"A snapshot's header has {bytes.Length} bytes, but the limit is {MaxBytes}.");
        Span<byte> into = bytes;
        Magic.CopyTo(into);
        BinaryPrimitives.WriteUInt32LittleEndian(into[8..], HasReferences ? FormatWithReferences : FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(into[12..], bytes.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(into[16..], ClusterId);
        BinaryPrimitives.WriteInt64LittleEndian(into[24..], Math.Max(Created.ToUnixTimeMilliseconds(), 0));
        BinaryPrimitives.WriteInt32LittleEndian(into[32..], Group);
        BinaryPrimitives.WriteInt32LittleEndian(into[36..], metadata.Length);
        metadata.CopyTo(into[FixedBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(into[^CrcBytes..], Crc32C.Append(0, into[..^CrcBytes]));
        return bytes;
    }

    /// <summary>Reads the header. Also returns its raw bytes, which are needed to compute the file's hash.</summary>
    /// <exception cref="SnapshotDamagedException">The file is not a snapshot, or its header is corrupt.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote the snapshot.</exception>
    public static SnapshotHeader Read(IFile file, string path, out byte[] bytes)
    {
        Span<byte> start = stackalloc byte[FixedBytes];
        if (file.Read(0, start) < start.Length || !start.StartsWith(Magic))
        {
            // The magic numbers of gzip, ZIP and Zstandard.
            var isArchive = start is [0x1f, 0x8b, ..] or [(byte)'P', (byte)'K', 3, 4, ..] or [0x28, 0xb5, 0x2f, 0xfd, ..];
            throw isArchive
                ? new SnapshotRefusedException(path, "it is compressed. Unpack it first")
                : new SnapshotDamagedException(path, 0, "it is not a snapshot");
        }

        int size = BinaryPrimitives.ReadInt32LittleEndian(start[12..]);
        if (size < FixedBytes + CrcBytes || size > MaxBytes)
            throw new SnapshotDamagedException(path, 12, $"its header has an invalid length of {size} bytes");
        if (size > file.Length)
            throw new SnapshotDamagedException(
                path, 12, $"its header has a length of {size} bytes, but the file has only {file.Length} bytes");
        bytes = new byte[size];
        ReadOnlySpan<byte> header = bytes;
        if (file.Read(0, bytes) < size
            || Crc32C.Append(0, header[..^CrcBytes]) != BinaryPrimitives.ReadUInt32LittleEndian(header[^CrcBytes..]))
            throw new SnapshotDamagedException(path, 0, "the checksum of its header does not match");

        // Check the version only after the checksum, so that corruption is not mistaken for a newer format. Every format version must
        // therefore keep the magic number, version and length at the same offsets, and the checksum in the header's last four bytes.
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        if (version is not (FormatVersion or FormatWithReferences))
            throw new NewerFormatException(
                path, 8, $"the snapshot has format {version}, but this release only reads formats 1 to {FormatWithReferences}");
        int membership = SnapshotMetadata.ReadMembershipVersion(header[FixedBytes..^CrcBytes]);
        if (FormatVersions.DescribeIfNewer("the membership", membership, MembershipEncoding.Version) is { } problem)
            throw new NewerFormatException(path, FixedBytes, problem);
        return Parse(header) ?? throw new SnapshotDamagedException(path, 16, "the header is invalid, although its checksum matches");
    }

    private static SnapshotHeader? Parse(ReadOnlySpan<byte> header)
    {
        long created = BinaryPrimitives.ReadInt64LittleEndian(header[24..]);
        int group = BinaryPrimitives.ReadInt32LittleEndian(header[32..]);
        if (BinaryPrimitives.ReadInt32LittleEndian(header[36..]) != header.Length - FixedBytes - CrcBytes
            || created is < 0 or > MaxUnixMilliseconds || group < 0
            || !SnapshotMetadata.TryDecode(header[FixedBytes..^CrcBytes], out SnapshotMetadata metadata)
            || metadata is not { Index: > 0, Term: > 0 })
        {
            return null;
        }

        return new SnapshotHeader(
            BinaryPrimitives.ReadUInt64LittleEndian(header[16..]), group, metadata, DateTimeOffset.FromUnixTimeMilliseconds(created))
        {
            HasReferences = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]) == FormatWithReferences,
        };
    }
}
