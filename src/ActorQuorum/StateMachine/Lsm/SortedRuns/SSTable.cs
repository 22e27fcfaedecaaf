using System.Buffers.Binary;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Reads one SSTable (called an index file in messages and documents): an immutable file of key versions in the LSM tree.
/// <see cref="SSTableWriter"/> writes it, and the index uses it through a <see cref="SSTableSlice"/>. The read methods follow the contract
/// of <see cref="IVersionLayer"/>.
/// </summary>
/// <remarks>
/// The file contains four B-tree tables:
/// <list type="number">
/// <item>Heads: the newest version of each key, unless it is a tombstone that hides nothing. Each row also has a running key count, so that
/// ranges are counted without a scan.</item>
/// <item>All other versions, by key.</item>
/// <item>Changes by revision, for watches.</item>
/// <item>Keys by lease.</item>
/// </list>
/// </remarks>
internal sealed class SSTable(ValueStore store, ValueFile file, SSTableMetadata metadata)
{
    // The flags in a version's row. ShadowsLive: the key is live in older layers. HasReference: the value is in a value file instead of the
    // row. HasReplaced: the row ends with a description of the version that this one replaced.
    public const int IsLive = 1;
    public const int ShadowsLive = 2;
    public const int HasLease = 4;
    public const int HasReference = 8;
    public const int HasReplaced = 16;

    private const int VerifyChunkBytes = 1 << 20;

    /// <summary>After this many changes outside the requested range in one revision, seeking is cheaper than scanning.</summary>
    private const int MaxUnwanted = 256;

    private readonly Table _heads = new(store, file, metadata.Roots[SSTableMetadata.HeadsTable]);
    private readonly Table _otherVersions = new(store, file, metadata.Roots[SSTableMetadata.OtherVersionsTable]);
    private readonly Table _changes = new(store, file, metadata.Roots[SSTableMetadata.ChangesTable]);
    private readonly Table _leaseKeys = new(store, file, metadata.Roots[SSTableMetadata.LeaseKeysTable]);
    private Func<Row, KeyVersion>? _decodeHead;

    public ValueStore Store => store;

    public ValueFile File => file;

    public SSTableMetadata Metadata => metadata;

    public bool HasChanges => _changes.Root.Length > 0;

    public bool HasLeases => _leaseKeys.Root.Length > 0;

    /// <summary>
    /// An approximate upper bound for the memory of a scan, which holds one block for each of a few tree levels, and the current key.
    /// </summary>
    public long CursorBytes => 3L * Math.Max(metadata.LargestBlockBytes, store.Options.BlockBytes);

    /// <summary>Writes the revision or lease ID with which a row key begins, in a form that sorts bytewise.</summary>
    public static void WriteRowNumber(Span<byte> rowKey, long number) =>
        BinaryPrimitives.WriteInt64BigEndian(rowKey, number ^ long.MinValue);

    public KeyVersion? FindHead(ReadOnlySpan<byte> key) => _heads.Find(key, _decodeHead ??= DecodeHead);

    public KeyVersion? Find(ReadOnlySpan<byte> key, long revision)
    {
        if (revision < metadata.FirstRevision) return null;
        if (FindHead(key) is { } head && head.ModRevision <= revision) return head;
        using var rows = _otherVersions.Seek(key, revision);
        return rows.MoveNext() && rows.Current.HasKey(key) ? Decode(rows.Current) : null;
    }

    /// <summary>
    /// Returns how many keys below <paramref name="key"/> this file creates, minus how many it deletes. Each head's row stores that running
    /// total over the rows before it, and <c>NetKeys</c> is the total of the whole file.
    /// </summary>
    public int CountBelow(ReadOnlySpan<byte> key)
    {
        using var rows = _heads.Seek(key);
        return rows.MoveNext() ? (int)rows.Current.Fields.Signed() : metadata.NetKeys;
    }

    public IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from) => Read(_heads, from, IVersionLayer.Newest, fillsCache: true);

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision)
    {
        var heads = Read(_heads, from, revision, fillsCache: false);
        return _otherVersions.Root.Length == 0
            ? heads
            : SortedMerge.Read([heads, Read(_otherVersions, from, revision, fillsCache: false)], SortedMerge.ByKey);
    }

    /// <summary>Lists the changes from a revision on. Within a large revision, it skips most keys outside the range.</summary>
    public IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys)
    {
        while (true)
        {
            using var rows = _changes.Seek(ToRowKey(fromRevision, keys.From), fillsCache: false);
            KeyChange change = default;
            for (var unwanted = 0; unwanted < MaxUnwanted;)
            {
                if (!rows.MoveNext()) yield break;
                var previousRevision = change.Revision;
                change = DecodeChange(rows.Current, out _);
                rows.ReleaseLargeLeaf();
                unwanted = change.Revision == previousRevision && !keys.Contains(change.Key) ? unwanted + 1 : 0;
                yield return change;
            }

            // Seek to the start of the range: in this revision if the scan has not reached the range yet, and otherwise in the next
            // revision.
            fromRevision = keys.StartsAfter(change.Key) ? change.Revision : change.Revision + 1;
        }
    }

    /// <summary>Returns the size that compacting this file's changes after a revision would free.</summary>
    public StoredBytes MeasureHistory(long afterRevision)
    {
        if (afterRevision >= metadata.LastRevision) return default;
        if (afterRevision < metadata.FirstChange || metadata.History == default) return metadata.History;
        using var rows = _changes.Seek(ToRowKey(afterRevision + 1, []));
        if (!rows.MoveNext()) return default;
        DecodeChange(rows.Current, out var before);
        return metadata.History - before;
    }

    public IEnumerable<byte[]> LeaseKeys(long lease, byte[] from)
    {
        using var rows = _leaseKeys.Seek(ToRowKey(lease, from));
        while (rows.MoveNext() && ReadRowNumber(rows.Current) == lease) yield return CopyRowRest(rows.Current);
    }

    /// <summary>
    /// Returns a range that contains all keys whose versions are unreadable, or null. Its ends are in intact blocks, so the keys outside it
    /// can be read and counted. Corruption in the change and lease tables is ignored, because they can be rebuilt from the versions.
    /// </summary>
    public KeyRange? FindCorruptKeys()
    {
        KeyRange? corrupt = null;
        var whole = metadata.GetRange();
        foreach (var (keyBefore, keyAfter) in _heads.FindCorruptRanges().Concat(_otherVersions.FindCorruptRanges()))
        {
            var range = new KeyRange(keyBefore ?? whole.From, keyAfter is null ? whole.To : KeyRange.After(keyAfter));
            corrupt = corrupt?.Union(range) ?? range;
        }

        return corrupt;
    }

    /// <summary>Lists the key ranges in which the table of heads is unreadable.</summary>
    public IEnumerable<KeyRange> FindCorruptHeads() => _heads.FindCorruptRanges()
        .Select(gap => new KeyRange(gap.KeyBefore is null ? [] : KeyRange.After(gap.KeyBefore), gap.KeyAfter));

    /// <summary>Lists the keys of the heads that can be read.</summary>
    public IEnumerable<byte[]> ListIntactKeys() => _heads.ReadIntact(static row => row.CopyKey());

    /// <summary>
    /// Verifies the file's checksum incrementally, bypassing the cache. It yields the size of each chunk, and finally null if the file is
    /// corrupt.
    /// </summary>
    public IEnumerable<int?> Verify()
    {
        var crc = 0u;
        var isReadable = true;
        for (var offset = 0L; isReadable && offset < metadata.SizeBytes; offset += VerifyChunkBytes)
        {
            var length = (int)Math.Min(VerifyChunkBytes, metadata.SizeBytes - offset);
            var buffer = BufferPool.Rent(length);
            isReadable = store.Files.Read(file, offset, crc: null, buffer.AsSpan(0, length)) is null;
            crc = Crc32C.Append(crc, buffer.AsSpan(0, length));
            BufferPool.Return(buffer);
            yield return length;
        }

        file.IsCorrupt = !isReadable || crc != metadata.Crc;
        if (file.IsCorrupt) yield return null;
    }

    private static byte[] ToRowKey(long number, ReadOnlySpan<byte> rest)
    {
        var key = new byte[sizeof(long) + rest.Length];
        WriteRowNumber(key, number);
        rest.CopyTo(key.AsSpan(sizeof(long)));
        return key;
    }

    /// <summary>
    /// Reads the number with which a row key begins. Keys are prefix-compressed, so the number can be split between the prefix and the
    /// suffix.
    /// </summary>
    private static long ReadRowNumber(Row row)
    {
        var shared = Math.Min(sizeof(long), row.Prefix.Length);
        Span<byte> number = stackalloc byte[sizeof(long)];
        row.Prefix[..shared].CopyTo(number);
        row.Suffix[..(sizeof(long) - shared)].CopyTo(number[shared..]);
        return BinaryPrimitives.ReadInt64BigEndian(number) ^ long.MinValue;
    }

    private static byte[] CopyRowRest(Row row)
    {
        var shared = Math.Min(sizeof(long), row.Prefix.Length);
        return [.. row.Prefix[shared..], .. row.Suffix[(sizeof(long) - shared)..]];
    }

    /// <summary>
    /// Decodes a row of the table of changes. <paramref name="before"/> is the running total of the history size of all earlier rows.
    /// </summary>
    private static KeyChange DecodeChange(Row row, out StoredBytes before)
    {
        var fields = row.Fields;
        before = new(fields.Number(), fields.Number());
        return new(ReadRowNumber(row), CopyRowRest(row), NetKeys: (int)fields.Signed(), History: new(fields.Number(), fields.Number()));
    }

    private IEnumerable<KeyVersion> Read(Table table, ReadOnlyMemory<byte> from, long revision, bool fillsCache)
    {
        using var rows = table.Seek(from.Span, revision, fillsCache);
        KeyVersion? last = null;
        while (rows.MoveNext())
        {
            last = table == _heads ? DecodeHead(rows.Current) : Decode(rows.Current, last?.Key);
            rows.ReleaseLargeLeaf();
            yield return last;
        }
    }

    /// <summary>Skips the running key count with which the row of a head begins.</summary>
    private KeyVersion DecodeHead(Row row)
    {
        row.Fields.Number();
        return Decode(row);
    }

    private KeyVersion Decode(Row row, byte[]? lastKey = null)
    {
        var fields = row.Fields;
        var key = lastKey is not null && row.HasKey(lastKey) ? lastKey : row.CopyKey();
        var flags = fields.Number();
        var isLive = (flags & IsLive) != 0;
        var created = isLive ? row.Revision - fields.Number() : 0;
        var versionNumber = isLive ? fields.Number() : 0;
        var lease = (flags & HasLease) != 0 ? fields.Number() : 0;
        KeyVersion version;
        if ((flags & HasReference) == 0)
        {
            version = KeyVersion.Restored(key, row.Revision, created, versionNumber, fields.Bytes().ToArray(), lease);
        }
        else
        {
            var reference = new ValueReference(store, fields.Number(), (int)fields.Number(), fields.Checksum());
            version = KeyVersion.Restored(key, row.Revision, created, versionNumber, reference, lease);
        }

        version.ShadowsLive = (flags & ShadowsLive) != 0;
        if ((flags & HasReplaced) != 0) version.Replaced = new((int)fields.Number());
        return version;
    }
}
