using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;

namespace ActorQuorum.Durability.Tables;

/// <summary>
/// Reads an immutable sorted table inside an SSTable file of the key index. The table is a B-tree of <see cref="Block"/> nodes, written by
/// <see cref="TableWriter"/>. Each row of a branch block holds a lower bound for a child's rows, the child's address, and possibly its
/// Bloom filter.
/// </summary>
/// <remarks>
/// Blocks are loaded on demand through the store's cache, and any thread can read. A read throws <see cref="ValueUnavailableException"/> if
/// a block is corrupt, its file was deleted, or it is not cached while disk reads are forbidden.
/// </remarks>
internal sealed class Table(ValueStore store, ValueFile file, BlockAddress root)
{
    /// <summary>
    /// The revision in a branch row whose lower bound must sort before all rows of its key. It is the largest number, because the rows of a
    /// key are ordered by descending revision.
    /// </summary>
    public const long BeforeAll = long.MaxValue;

    /// <summary>The address of the root block. Its length is zero if the table is empty.</summary>
    public BlockAddress Root => root;

    /// <summary>
    /// Looks up a key in a table with unique keys, and returns its decoded row or null. It is safe to call inside
    /// <see cref="DiskReads.TryReadFromCache"/>.
    /// </summary>
    public T? Find<T>(ReadOnlySpan<byte> key, Func<Row, T> decode)
        where T : class
    {
        byte[] buffer = [];
        try
        {
            var address = root;
            while (address.Length > 0 && TryLoad(address, ref buffer, fillsCache: true))
            {
                var block = new Block(buffer.AsSpan(0, address.Length));

                // BeforeAll - 1 sorts after a branch's lower bound for this key, but before all of the key's real rows.
                var before = block.CountBefore(key, BeforeAll - 1);
                if (block.IsLeaf)
                {
                    if (before == block.Count) return null;
                    var row = block.GetRow(before);
                    return row.HasKey(key) ? decode(row) : null;
                }

                var child = block.GetRow(Math.Max(0, before - 1)).Fields;
                address = BlockAddress.Read(ref child);
                if (!KeyFilter.MayContain(child.Bytes(), key)) break;
            }

            return null;
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }

    /// <summary>Returns a cursor whose first row is the first one at or after a position.</summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">The highest revision of that key.</param>
    /// <param name="fillsCache">Whether to cache the blocks. Pass false for a full scan, which would evict frequently used blocks.</param>
    public Cursor Seek(ReadOnlySpan<byte> key, long revision = long.MaxValue, bool fillsCache = true) =>
        new(this, key, Math.Min(revision, BeforeAll - 1), fillsCache);

    /// <summary>
    /// Reads all blocks, bypassing the cache. For each sequence of corrupt blocks, returns the last readable key before it and the first
    /// after it, or null where there is no such key.
    /// </summary>
    public IEnumerable<(byte[]? KeyBefore, byte[]? KeyAfter)> FindCorruptRanges()
    {
        byte[]? keyBefore = null;
        var isInCorruptRange = false;
        foreach (var leaf in ListLeaves(root))
        {
            if (leaf is not null && isInCorruptRange) yield return (keyBefore, new Block(leaf).GetRow(0).CopyKey());
            if (leaf is not null) keyBefore = new Block(leaf).GetRow(new Block(leaf).Count - 1).CopyKey();
            isInCorruptRange = leaf is null;
        }

        if (isInCorruptRange) yield return (keyBefore, null);
    }

    /// <summary>Reads all blocks, bypassing the cache, and decodes the rows of the intact ones.</summary>
    public IEnumerable<T> ReadIntact<T>(Func<Row, T> decode)
    {
        foreach (var leaf in ListLeaves(root).OfType<byte[]>())
            for (var at = 0; at < new Block(leaf).Count; at++)
                yield return decode(new Block(leaf).GetRow(at));
    }

    /// <summary>Returns the leaves below a block in order, with a null in place of each subtree whose root cannot be read.</summary>
    private IEnumerable<byte[]?> ListLeaves(BlockAddress address)
    {
        if (address.Length == 0) return [];
        var bytes = new byte[address.Length];
        if (store.Files.Read(file, address.Offset, address.Crc, bytes) is not null) return [null];
        var block = new Block(bytes);
        if (block.IsLeaf) return [bytes];
        var children = new BlockAddress[block.Count];
        for (var at = 0; at < children.Length; at++) children[at] = block.GetChild(at);
        return children.SelectMany(ListLeaves);
    }

    /// <summary>
    /// Reads a block into the buffer, which it enlarges if necessary. Returns false after a cache miss inside
    /// <see cref="DiskReads.TryReadFromCache"/>.
    /// </summary>
    private bool TryLoad(BlockAddress address, ref byte[] buffer, bool fillsCache)
    {
        if (buffer.Length < address.Length)
        {
            var larger = BufferPool.Rent(Math.Max(address.Length, 2 * store.Options.BlockBytes));
            BufferPool.Return(buffer);
            buffer = larger;
        }

        return store.TryReadBlock(file, address.Offset, address.Crc, buffer.AsSpan(0, address.Length), fillsCache);
    }

    /// <summary>Iterates over the rows in order, holding one block for each level of the tree.</summary>
    internal sealed class Cursor : IDisposable
    {
        private const int LargeBlockBytes = 64 << 10;

        private readonly Table _table;
        private readonly bool _fillsCache;
        private readonly Level? _leaf;

        public Cursor(Table table, ReadOnlySpan<byte> key, long revision, bool fillsCache)
        {
            _table = table;
            _fillsCache = fillsCache;
            for (var address = table.Root; address.Length > 0; address = _leaf.Child)
            {
                _leaf = new(_leaf);
                var block = Load(_leaf, address);
                _leaf.At = block.CountBefore(key, revision) - 1;
                if (block.IsLeaf) break;
                _leaf.At = Math.Max(0, _leaf.At);
            }
        }

        /// <summary>The row is valid until the cursor moves.</summary>
        public Row Current => _leaf!.Block.GetRow(_leaf.At);

        public bool MoveNext() => Advance(_leaf);

        /// <summary>
        /// Frees the buffer of an oversized leaf once the cursor is on its last row. A merge (LSM compaction) keeps many cursors open, and
        /// would otherwise hold a large buffer for each. The current row becomes invalid.
        /// </summary>
        public void ReleaseLargeLeaf()
        {
            if (_leaf!.Length > LargeBlockBytes && _leaf.At == _leaf.Count - 1) _leaf.Release();
        }

        public void Dispose()
        {
            for (var level = _leaf; level is not null; level = level.Parent) level.Release();
        }

        private bool Advance(Level? level)
        {
            if (level is null) return false;
            level.At++;
            if (level.At < level.Count) return true;
            if (!Advance(level.Parent)) return false;
            var block = Load(level, level.Parent!.Child);
            Invariant.Check(block.IsLeaf == (level == _leaf), "the leaves of a table have different depths");
            return true;
        }

        private Block Load(Level level, BlockAddress address)
        {
            if (!_table.TryLoad(address, ref level.Buffer, _fillsCache)) throw DiskReads.NotCached();
            level.Length = address.Length;
            level.At = 0;
            var block = level.Block;
            level.Count = block.Count;
            return block;
        }

        private sealed class Level(Level? parent)
        {
            public byte[] Buffer = [];
            public int Length;
            public int Count;
            public int At;

            public Level? Parent => parent;

            public Block Block => new(Buffer.AsSpan(0, Length));

            public BlockAddress Child => Block.GetChild(At);

            public void Release()
            {
                BufferPool.Return(Buffer);
                Buffer = [];
            }
        }
    }
}
