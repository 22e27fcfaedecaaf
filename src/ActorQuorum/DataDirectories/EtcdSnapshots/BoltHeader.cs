using System.Buffers.Binary;
using System.Numerics;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// The newer of the two meta pages that begin a bbolt database, the file format of etcd (docs/internals/formats.md, "A snapshot of etcd").
/// </summary>
/// <param name="PageBytes">The size of a page.</param>
/// <param name="Root">The root page of the tree that lists the buckets.</param>
/// <param name="Pages">The number of pages in use. The file can be longer.</param>
internal readonly record struct BoltHeader(int PageBytes, long Root, long Pages)
{
    public const long MaxFileBytes = 64L << 30;

    private const uint Magic = 0xED0CDAED;
    private const uint Version = 2;
    private const int MinPageBytes = 512;
    private const int MaxPageBytes = 64 << 10;

    /// <summary>
    /// Where the meta data starts in its page. It holds the magic number (offset 0), version (4), page size (8), root page (16), root
    /// sequence (24), free list page (32), page count (40), transaction ID (48) and checksum (56).
    /// </summary>
    private const int MetaOffset = 16;
    private const int ChecksumOffset = 56;
    private const int MetaBytes = ChecksumOffset + sizeof(ulong);

    public long SizeBytes => Pages * PageBytes;

    /// <summary>Whether the file begins like a bbolt database, in either byte order.</summary>
    public static bool IsPresent(IFile file)
    {
        Span<byte> magic = stackalloc byte[sizeof(uint)];
        return file.Read(MetaOffset, magic) == magic.Length
            && (BinaryPrimitives.ReadUInt32LittleEndian(magic) == Magic || BinaryPrimitives.ReadUInt32BigEndian(magic) == Magic);
    }

    /// <summary>Reads both meta pages, and returns the newer one.</summary>
    /// <remarks>Both must be intact. bbolt itself falls back to the older one, which would silently lose the last changes.</remarks>
    public static BoltHeader Read(IFile file, string path)
    {
        if (file.Length > MaxFileBytes)
            throw new SnapshotRefusedException(path, $"it has {file.Length} bytes, but the limit is {MaxFileBytes >> 30} GiB");
        var first = ReadPage(file, path, 0, out var firstTransaction);
        var second = ReadPage(file, path, first.PageBytes, out var secondTransaction);
        if (second.PageBytes != first.PageBytes)
            throw new SnapshotDamagedException(path, first.PageBytes, "its meta pages have different page sizes");
        var header = secondTransaction > firstTransaction ? second : first;
        return header.SizeBytes <= file.Length
            ? header
            : throw new SnapshotDamagedException(path, file.Length, $"it is truncated: etcd's database has {header.SizeBytes} bytes");
    }

    /// <summary>Fills in a meta page, after its page header.</summary>
    public void Write(Span<byte> page, long freeList, long transaction)
    {
        var meta = page[MetaOffset..];
        ReadOnlySpan<long> numbers = [Magic | ((long)Version << 32), PageBytes, Root, 0, freeList, Pages, transaction];
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(meta[(i * sizeof(long))..], numbers[i]);
        BinaryPrimitives.WriteUInt64LittleEndian(meta[ChecksumOffset..], ComputeChecksum(meta[..ChecksumOffset]));
    }

    /// <summary>The checksum of a meta page: FNV-1a with 64 bits.</summary>
    public static ulong ComputeChecksum(ReadOnlySpan<byte> bytes)
    {
        var hash = 14695981039346656037ul;
        foreach (var next in bytes) hash = unchecked((hash ^ next) * 1099511628211);
        return hash;
    }

    private static BoltHeader ReadPage(IFile file, string path, long offset, out ulong transaction)
    {
        Span<byte> meta = stackalloc byte[MetaBytes];
        if (file.Read(offset + MetaOffset, meta) < meta.Length)
            throw new SnapshotDamagedException(path, file.Length, "it is truncated within the meta pages of etcd's database");
        if (offset == 0 && BinaryPrimitives.ReadUInt32BigEndian(meta) == Magic)
            throw new SnapshotRefusedException(path, "a big-endian machine wrote it. Copy the keys with `etcdctl make-mirror` instead");
        if (BinaryPrimitives.ReadUInt32LittleEndian(meta) != Magic
            || BinaryPrimitives.ReadUInt64LittleEndian(meta[ChecksumOffset..]) != ComputeChecksum(meta[..ChecksumOffset]))
            throw new SnapshotDamagedException(path, offset, "the checksum of a meta page does not match");
        if (BinaryPrimitives.ReadUInt32LittleEndian(meta[4..]) is not Version and var version)
            throw new SnapshotRefusedException(path, $"it has bbolt's format {version}, but this release only reads format {Version}");

        transaction = BinaryPrimitives.ReadUInt64LittleEndian(meta[48..]);
        var header = new BoltHeader(
            BinaryPrimitives.ReadInt32LittleEndian(meta[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(meta[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(meta[40..]));
        return header.PageBytes is >= MinPageBytes and <= MaxPageBytes && BitOperations.IsPow2(header.PageBytes)
            && header.Pages > 0 && header.Pages <= MaxFileBytes / header.PageBytes
                ? header
                : throw new SnapshotDamagedException(path, offset, $"it claims to have {header.Pages} pages of {header.PageBytes} bytes");
    }
}
