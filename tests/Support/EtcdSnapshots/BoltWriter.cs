using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.DataDirectories.EtcdSnapshots;

namespace ActorQuorum.Tests.Support;

/// <summary>Writes a bbolt database with very small pages, so that a few entries need branches and overflow pages.</summary>
internal sealed class BoltWriter
{
    public const int PageBytes = 512;
    public const int MetaBytes = 2 * PageBytes;

    private const int HeaderBytes = 16;
    private const int EntriesPerPage = 4;

    private readonly List<byte> _pages = [];

    /// <summary>The entries of each bucket, in any order.</summary>
    public SortedDictionary<string, List<(byte[] Key, byte[] Value)>> Buckets { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of extra branch pages above each tree.</summary>
    public int ExtraDepth { get; set; }

    /// <summary>Adds correct meta pages and a correct hash to any pages. The root is the last page.</summary>
    public static byte[] Seal(ReadOnlySpan<byte> pages)
    {
        var file = new byte[MetaBytes + RoundUp(pages.Length) + SHA256.HashSizeInBytes];
        pages.CopyTo(file.AsSpan(MetaBytes));
        for (var page = 0; page < 2; page++)
        {
            var meta = file.AsSpan((page * PageBytes) + HeaderBytes);
            BinaryPrimitives.WriteUInt32LittleEndian(meta, 0xED0CDAED);
            BinaryPrimitives.WriteInt32LittleEndian(meta[4..], 2);
            BinaryPrimitives.WriteInt32LittleEndian(meta[8..], PageBytes);
            BinaryPrimitives.WriteInt64LittleEndian(meta[16..], (file.Length / PageBytes) - 1);
            BinaryPrimitives.WriteInt64LittleEndian(meta[40..], file.Length / PageBytes);
        }

        RepairChecksums(file);
        return file;
    }

    /// <summary>Sets the checksums of the meta pages, and the hash at the end.</summary>
    public static void RepairChecksums(byte[] file)
    {
        if (file.Length < MetaBytes + SHA256.HashSizeInBytes) return;
        for (var at = HeaderBytes; at < MetaBytes; at += PageBytes)
            BinaryPrimitives.WriteUInt64LittleEndian(file.AsSpan(at + 56), BoltHeader.ComputeChecksum(file.AsSpan(at, 56)));
        SHA256.HashData(file.AsSpan(..^SHA256.HashSizeInBytes), file.AsSpan(^SHA256.HashSizeInBytes..));
    }

    /// <summary>Returns the pages after the meta pages.</summary>
    public byte[] ToPages()
    {
        _pages.Clear();
        WriteTree([.. Buckets.Select(bucket => (Encoding.ASCII.GetBytes(bucket.Key), WriteBucket(bucket.Value)))], flags: 1);
        return [.. _pages];
    }

    public byte[] ToFile() => Seal(ToPages());

    private static int RoundUp(int bytes) => (bytes + PageBytes - 1) / PageBytes * PageBytes;

    /// <summary>Encodes a leaf, or a branch if the values are page numbers.</summary>
    private static byte[] Encode((byte[] Key, byte[] Value)[] entries, int? leafFlags)
    {
        List<byte> node = [.. new byte[8], (byte)(leafFlags is null ? 1 : 2), 0, (byte)entries.Length, .. new byte[5]];
        List<byte> data = [];
        foreach (var (index, (key, value)) in entries.Index())
        {
            var position = ((entries.Length - index) * HeaderBytes) + data.Count;
            int[] numbers = leafFlags is { } flags ? [flags, position, key.Length, value.Length] : [position, key.Length];
            node.AddRange([.. numbers.SelectMany(BitConverter.GetBytes), .. leafFlags is null ? value : []]);
            data.AddRange([.. key, .. leafFlags is null ? [] : value]);
        }

        return [.. node, .. data];
    }

    private byte[] WriteBucket(List<(byte[] Key, byte[] Value)> entries)
    {
        (byte[] Key, byte[] Value)[] sorted = [.. entries.OrderBy(entry => Convert.ToHexString(entry.Key), StringComparer.Ordinal)];
        return Encode(sorted, 0) is { Length: < PageBytes / 4 } inline
            ? [.. new byte[HeaderBytes], .. inline]
            : [.. WriteTree(sorted, flags: 0), .. new byte[8]];
    }

    private byte[] WriteTree((byte[] Key, byte[] Value)[] entries, int flags)
    {
        var level = WriteLevel(entries, flags);
        while (level.Length > 1) level = WriteLevel(level, null);
        for (var i = 0; i < ExtraDepth; i++) level = WriteLevel(level, null);
        return level[0].Value;
    }

    private (byte[] Key, byte[] Value)[] WriteLevel((byte[] Key, byte[] Value)[] entries, int? leafFlags) =>
        [.. entries.Chunk(EntriesPerPage).Select(chunk => (chunk[0].Key, WritePage(Encode(chunk, leafFlags))))];

    private byte[] WritePage(byte[] node)
    {
        Array.Resize(ref node, RoundUp(node.Length));
        BinaryPrimitives.WriteInt64LittleEndian(node, (MetaBytes + _pages.Count) / PageBytes);
        BinaryPrimitives.WriteInt32LittleEndian(node.AsSpan(12), (node.Length / PageBytes) - 1);
        _pages.AddRange(node);
        return node[..8];
    }
}
