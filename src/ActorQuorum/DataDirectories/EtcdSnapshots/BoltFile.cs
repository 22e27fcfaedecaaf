using System.Buffers.Binary;
using System.Collections;
using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>Receives an entry of a bucket. The bytes are valid only during the call.</summary>
internal delegate void BoltVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

/// <summary>
/// Reads the buckets of a bbolt database (the B+tree file format of etcd) one page at a time, for <see cref="EtcdSnapshotReader"/>.
/// </summary>
/// <remarks>
/// Pages have no checksums, so every offset, length and key order is validated. Each page may be visited only once, which bounds the work
/// by the size of the file. Nested buckets are treated as corruption, because etcd has none.
/// </remarks>
internal sealed class BoltFile
{
    public const int MaxDepth = 32;

    /// <summary>The size limit for a page with its overflow pages. bbolt puts up to four values of any size into one page.</summary>
    public const int MaxNodeBytes = 512 << 20;

    private const int MaxBuckets = 64;
    public const int MaxKeyBytes = 32 << 10;
    private const int MetaPages = 2;

    /// <summary>
    /// A page header holds the page number (offset 0), flags (8), entry count (10) and number of overflow pages (12). bbolt calls a page
    /// with its overflow pages a node.
    /// </summary>
    public const int PageHeaderBytes = 16;

    /// <summary>
    /// The header is followed by one element for each entry. In a leaf, it holds the flags (offset 0, where 1 means a bucket), data offset
    /// (4), key length (8) and value length (12). In a branch, it holds the data offset (0), key length (4) and child page (8).
    /// </summary>
    public const int ElementBytes = 16;
    public const int BucketHeaderBytes = 16;
    public const ushort BranchFlag = 1;
    public const ushort LeafFlag = 2;

    private readonly IFile _file;
    private readonly string _path;
    private readonly BoltHeader _header;
    private readonly BitArray _visited;
    private readonly Dictionary<string, (byte[] Value, long Offset, long ValueOffset)> _buckets = [];
    private readonly List<byte> _previousKey = [];
    private byte[] _node;
    private long _offset;

    public BoltFile(IFile file, string path, BoltHeader header)
    {
        (_file, _path, _header) = (file, path, header);
        _visited = new((int)header.Pages);
        _node = new byte[header.PageBytes];
        Walk(header.Root, depth: 1, AddBucket, hasBuckets: true);
    }

    /// <summary>The offset in the file of the value that is being visited.</summary>
    public long ValueOffset { get; private set; }

    public bool Has(string bucket) => _buckets.ContainsKey(bucket);

    /// <summary>Visits the entries of a bucket in ascending order of their keys.</summary>
    public void Read(string bucket, BoltVisitor visit)
    {
        if (!_buckets.Remove(bucket, out var found))
            throw new SnapshotDamagedException(_path, _header.Root * _header.PageBytes, $"it has no bucket \"{bucket}\", unlike etcd's");
        _previousKey.Clear();
        _offset = found.Offset;

        // A small (inline) bucket has no root page. Its only leaf follows its header.
        if (BinaryPrimitives.ReadInt64LittleEndian(found.Value) is not 0 and var root) Walk(root, depth: 1, visit, hasBuckets: false);
        else ReadLeaf(found.Value.AsSpan(BucketHeaderBytes), found.ValueOffset + BucketHeaderBytes, visit, hasBuckets: false);
    }

    /// <summary>Checks the pages of the buckets that were not read.</summary>
    public void CheckRemaining()
    {
        foreach (var bucket in _buckets.Keys.ToArray()) Read(bucket, static (_, _) => { });
    }

    /// <summary>Creates an exception with the offset of the current page.</summary>
    public SnapshotDamagedException CorruptionError(string problem) => new(_path, _offset, problem);

    public SnapshotRefusedException RejectionError(string problem) => new(_path, problem);

    private static long ReadUInt32(ReadOnlySpan<byte> element, int offset) => BinaryPrimitives.ReadUInt32LittleEndian(element[offset..]);

    private static ushort ReadFlags(ReadOnlySpan<byte> node) => BinaryPrimitives.ReadUInt16LittleEndian(node[8..]);

    private void AddBucket(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (value.Length < BucketHeaderBytes) throw CorruptionError("the header of a bucket is incomplete");
        if (_buckets.Count == MaxBuckets) throw CorruptionError($"it has more than {MaxBuckets} buckets");
        _buckets.Add(Encoding.Latin1.GetString(name), (value.ToArray(), _offset, ValueOffset));
    }

    private void Walk(long page, int depth, BoltVisitor visit, bool hasBuckets)
    {
        if (depth > MaxDepth) throw CorruptionError($"a tree has more than {MaxDepth} levels");
        var node = ReadNode(page);
        if (ReadFlags(node) != BranchFlag)
        {
            ReadLeaf(node, _offset, visit, hasBuckets);
            return;
        }

        var offset = _offset;
        foreach (var child in ReadBranch(node))
        {
            _offset = offset;
            Walk(child, depth + 1, visit, hasBuckets);
        }
    }

    /// <summary>Returns a page with its overflow pages. The bytes are valid until the next call.</summary>
    private ReadOnlySpan<byte> ReadNode(long page)
    {
        if (page < MetaPages || page >= _header.Pages) throw CorruptionError($"it refers to page {page}, but has {_header.Pages} pages");
        _offset = page * _header.PageBytes;
        ReadExactly(_node.AsSpan(0, _header.PageBytes));
        if (BinaryPrimitives.ReadInt64LittleEndian(_node) is var id && id != page)
            throw CorruptionError($"page {page} has the number {id}");
        var pages = 1 + ReadUInt32(_node, 12);
        if (page + pages > _header.Pages) throw CorruptionError($"page {page} continues beyond the end of the database");
        if (pages * _header.PageBytes > MaxNodeBytes) throw CorruptionError($"page {page} is larger than {MaxNodeBytes >> 20} MiB");
        for (var used = (int)page; used < page + pages; used++)
        {
            if (_visited[used]) throw CorruptionError($"page {used} is used twice");
            _visited[used] = true;
        }

        var length = (int)pages * _header.PageBytes;
        if (length > _node.Length) _node = new byte[length];
        if (pages > 1) ReadExactly(_node.AsSpan(0, length));
        return _node.AsSpan(0, length);
    }

    private void ReadExactly(Span<byte> into)
    {
        if (_file.Read(_offset, into) < into.Length) throw CorruptionError("it is truncated");
    }

    private long[] ReadBranch(ReadOnlySpan<byte> node)
    {
        var children = new long[ReadCount(node)];
        if (children.Length == 0) throw CorruptionError("a branch page is empty");
        var next = PageHeaderBytes + (children.Length * ElementBytes);
        for (var i = 0; i < children.Length; i++)
        {
            var at = PageHeaderBytes + (i * ElementBytes);
            _ = TakeData(node, at + ReadUInt32(node, at), ReadUInt32(node, at + 4), ref next);
            children[i] = BinaryPrimitives.ReadInt64LittleEndian(node[(at + 8)..]);
        }

        return children;
    }

    private void ReadLeaf(ReadOnlySpan<byte> node, long offset, BoltVisitor visit, bool hasBuckets)
    {
        if (node.Length < PageHeaderBytes || ReadFlags(node) != LeafFlag) throw CorruptionError("a page is neither a branch nor a leaf");
        var count = ReadCount(node);
        var next = PageHeaderBytes + (count * ElementBytes);
        for (var at = PageHeaderBytes; at < PageHeaderBytes + (count * ElementBytes); at += ElementBytes)
        {
            if (ReadUInt32(node, at) != (hasBuckets ? 1 : 0)) throw CorruptionError("an entry has the wrong flags");
            var key = TakeData(node, at + ReadUInt32(node, at + 4), ReadUInt32(node, at + 8), ref next);
            var value = TakeData(node, next, ReadUInt32(node, at + 12), ref next);
            if (key.Length > MaxKeyBytes) throw CorruptionError($"the key of an entry has {key.Length} bytes");
            if (key.SequenceCompareTo(CollectionsMarshal.AsSpan(_previousKey)) <= 0) throw CorruptionError("its entries are not in order");
            _previousKey.Clear();
            _previousKey.AddRange(key);
            ValueOffset = offset + next - value.Length;
            visit(key, value);
        }

        // bbolt fills unused space with zeros. Nonzero bytes in an empty page therefore mean that its entry count was corrupted to 0.
        if (count == 0 && node[PageHeaderBytes..].ContainsAnyExcept((byte)0)) throw CorruptionError("an empty page has content");
    }

    private int ReadCount(ReadOnlySpan<byte> node)
    {
        var count = BinaryPrimitives.ReadUInt16LittleEndian(node[10..]);
        return PageHeaderBytes + (count * ElementBytes) <= node.Length
            ? count
            : throw CorruptionError($"{count} entries do not fit into a page");
    }

    /// <summary>
    /// Returns the next key or value. They must follow the element list without gaps, which also detects a wrong count or length.
    /// </summary>
    private ReadOnlySpan<byte> TakeData(ReadOnlySpan<byte> node, long start, long length, ref int next)
    {
        if (start != next || length > node.Length - next) throw CorruptionError("an entry has a wrong position or length");
        next += (int)length;
        return node[(int)start..next];
    }
}
