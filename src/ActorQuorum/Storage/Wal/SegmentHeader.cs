using System.Buffers.Binary;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// The first 64 bytes of a segment file of the <see cref="WriteAheadLog"/>. They let recovery detect a segment that is misplaced, truncated
/// or from another node (docs/internals/formats.md, "Segment header").
/// </summary>
/// <param name="ClusterId">The cluster the log belongs to.</param>
/// <param name="Member">The member the log belongs to.</param>
/// <param name="Incarnation">The data directory the log belongs to.</param>
/// <param name="Segment">The number of the segment. Numbers start at 1 and have no gaps.</param>
/// <param name="PreviousBytes">The final length of the previous segment, used to detect truncation; 0 in the first segment.</param>
internal sealed record SegmentHeader(ulong ClusterId, MemberId Member, ulong Incarnation, long Segment, long PreviousBytes)
{
    public const int SizeBytes = 64;
    public const uint FormatVersion = 1;

    private const int CrcOffset = 60;
    private const string Suffix = ".wal";

    private static ReadOnlySpan<byte> Magic => "AQ-WAL\r\n"u8;

    /// <summary>Returns the file name of a segment. The number is zero-padded, so that names sort in segment order.</summary>
    public static string GetFileName(long segment) => NumberedFileName.Format(segment, Suffix);

    /// <summary>Returns the segment number from a file name, or null if the file is not a segment.</summary>
    public static long? ParseFileName(string name) => NumberedFileName.Parse(name, Suffix);

    /// <summary>Writes the header. Returns its CRC, which seeds the CRC of every record in the segment.</summary>
    public uint Write(Span<byte> into)
    {
        into = into[..SizeBytes];
        into.Clear();
        Magic.CopyTo(into);
        BinaryPrimitives.WriteUInt32LittleEndian(into[8..], FormatVersion);
        BinaryPrimitives.WriteUInt64LittleEndian(into[16..], ClusterId);
        BinaryPrimitives.WriteUInt64LittleEndian(into[24..], Member.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(into[32..], Incarnation);
        BinaryPrimitives.WriteInt64LittleEndian(into[40..], Segment);
        BinaryPrimitives.WriteInt64LittleEndian(into[48..], PreviousBytes);
        uint crc = Crc32C.Append(0, into[..CrcOffset]);
        BinaryPrimitives.WriteUInt32LittleEndian(into[CrcOffset..], crc);
        return crc;
    }

    /// <exception cref="StorageDamagedException">The header is incomplete or corrupt.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote the header.</exception>
    public static SegmentHeader Read(ReadOnlySpan<byte> bytes, string file, out uint crc)
    {
        if (bytes.Length < SizeBytes)
            throw new StorageDamagedException(file, 0, $"a segment header has {SizeBytes} bytes, but the file has only {bytes.Length}");
        if (!bytes.StartsWith(Magic))
            throw new StorageDamagedException(file, 0, "the file is not a log segment");
        crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcOffset..]);
        if (crc != Crc32C.Append(0, bytes[..CrcOffset]))
            throw new StorageDamagedException(file, 0, "the segment header's checksum does not match");
        // Check the version only after the checksum, so that corruption is not mistaken for a newer format. Every format version must
        // therefore keep the magic number, the version and the checksum at the same offsets.
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version != FormatVersion)
            throw new NewerFormatException(file, 8, $"the log has format {version}, but this release only reads format {FormatVersion}");
        return new SegmentHeader(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..])),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[40..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[48..]));
    }
}
