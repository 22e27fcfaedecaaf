using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

internal readonly record struct BoltEntry(byte[] Key, byte[] Value);

/// <summary>
/// Writes a bbolt database (the B+tree file format of etcd) followed by its SHA-256 hash, for <see cref="EtcdSnapshotWriter"/>.
/// </summary>
/// <remarks>
/// Each bucket is bulk-loaded bottom-up from sorted entries, so only about one page per tree level is in memory:
/// <list type="number">
/// <item>Entries are added to a leaf page. A full page is written, and its first key and page number are added to the level above.</item>
/// <item><see cref="Complete"/> writes the tree that lists the buckets, the two meta pages, an empty free list, and the hash.</item>
/// </list>
/// </remarks>
internal sealed class BoltBuilder(Stream output)
{
    private const int PageBytes = 4096;
    private const ushort MetaFlag = 4;
    private const ushort FreeListFlag = 16;
    private const int FreeListPage = 2;

    /// <summary>
    /// The minimum number of entries in a page, because bbolt fails when it rebalances below a branch with fewer children.
    /// </summary>
    private const int MinEntries = 2;

    private readonly SortedDictionary<string, byte[]> _buckets = new(StringComparer.Ordinal);
    private long _pages = FreeListPage + 1;

    /// <summary>
    /// Writes a bucket's tree. The bucket's header, which is the root page number followed by zeros, is kept for <see cref="Complete"/>.
    /// </summary>
    public void AddBucket(string name, IEnumerable<BoltEntry> sorted) =>
        _buckets.Add(name, [.. WriteTree(sorted, entryFlags: 0), .. new byte[BoltFile.BucketHeaderBytes - sizeof(long)]]);

    public void Complete()
    {
        // Flag 1 marks an entry as a bucket.
        var root = WriteTree(_buckets.Select(bucket => new BoltEntry(Encoding.ASCII.GetBytes(bucket.Key), bucket.Value)), entryFlags: 1);
        var header = new BoltHeader(PageBytes, BinaryPrimitives.ReadInt64LittleEndian(root), _pages);
        output.Position = 0;
        for (var number = 0; number < FreeListPage; number++)
        {
            var meta = CreatePage(number, MetaFlag, 0, PageBytes);
            header.Write(meta, FreeListPage, transaction: number);
            output.Write(meta);
        }

        output.Write(CreatePage(FreeListPage, FreeListFlag, 0, PageBytes));
        output.Position = 0;
        output.Write(SHA256.HashData(output));
    }

    private static int GetPageContentBytes(IEnumerable<BoltEntry> entries) =>
        BoltFile.PageHeaderBytes + entries.Sum(entry => BoltFile.ElementBytes + entry.Key.Length + entry.Value.Length);

    private static byte[] CreatePage(long number, ushort flags, int count, int sizeBytes)
    {
        var page = new byte[(sizeBytes + PageBytes - 1) / PageBytes * PageBytes];

        // The page header: number (8 bytes), flags (2), entry count (2), and the number of overflow pages (4).
        BinaryPrimitives.WriteInt64LittleEndian(page, number);
        WriteNumbers(page.AsSpan(sizeof(long)), flags | (count << 16), (page.Length / PageBytes) - 1);
        return page;
    }

    private static void WriteNumbers(Span<byte> into, params ReadOnlySpan<int> numbers)
    {
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt32LittleEndian(into[(i * sizeof(int))..], numbers[i]);
    }

    /// <summary>
    /// Writes a tree, and returns the encoded number of its root page. The values in branch pages are such encoded page numbers too.
    /// </summary>
    private byte[] WriteTree(IEnumerable<BoltEntry> sorted, int entryFlags)
    {
        List<List<BoltEntry>> levels = [[]];
        foreach (var entry in sorted) Add(0, entry);
        for (var level = 0; level < levels.Count - 1; level++) Flush(level, levels[level].Count);
        return WriteAt(levels.Count - 1, levels[^1]);

        byte[] WriteAt(int level, List<BoltEntry> entries) => WritePage(entries, isLeaf: level == 0, entryFlags);

        void Add(int level, BoltEntry entry)
        {
            if (level == levels.Count) levels.Add([]);
            levels[level].Add(entry);

            // A page is written only once the two entries that follow it are known, so that the level's last page is never too small.
            var count = levels[level].Count - MinEntries;
            var wouldNextOverflow = GetPageContentBytes(levels[level].Take(count + 1)) > PageBytes;
            if (count >= MinEntries && wouldNextOverflow) Flush(level, count);
        }

        void Flush(int level, int count)
        {
            Add(level + 1, new(levels[level][0].Key, WriteAt(level, levels[level][..count])));
            levels[level].RemoveRange(0, count);
        }
    }

    /// <summary>Writes a leaf page or a branch page, and returns its encoded page number.</summary>
    /// <remarks>
    /// Each entry has a 16-byte element, and the keys and values follow the elements. A leaf's element holds the flags, data offset, key
    /// length and value length. A branch's element holds the data offset, key length and child page number.
    /// </remarks>
    private byte[] WritePage(List<BoltEntry> entries, bool isLeaf, int entryFlags)
    {
        var page = CreatePage(_pages, isLeaf ? BoltFile.LeafFlag : BoltFile.BranchFlag, entries.Count, GetPageContentBytes(entries));
        var (elementOffset, dataOffset) = (BoltFile.PageHeaderBytes, BoltFile.PageHeaderBytes + (entries.Count * BoltFile.ElementBytes));
        foreach (var (key, value) in entries)
        {
            key.CopyTo(page, dataOffset);
            if (isLeaf)
            {
                WriteNumbers(page.AsSpan(elementOffset), entryFlags, dataOffset - elementOffset, key.Length, value.Length);
                value.CopyTo(page, dataOffset + key.Length);
            }
            else
            {
                WriteNumbers(page.AsSpan(elementOffset), dataOffset - elementOffset, key.Length);
                value.CopyTo(page, elementOffset + sizeof(long));
            }

            elementOffset += BoltFile.ElementBytes;
            dataOffset += isLeaf ? key.Length + value.Length : key.Length;
        }

        output.Position = _pages * PageBytes;
        output.Write(page);
        _pages += page.Length / PageBytes;
        return page[..sizeof(long)];
    }
}
