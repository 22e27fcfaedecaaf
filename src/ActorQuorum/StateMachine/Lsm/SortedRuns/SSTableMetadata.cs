using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Tables;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// The metadata of an SSTable (<see cref="SSTable"/>): its key and revision ranges, its sizes, and the roots of its tables. It is stored in
/// the file's footer and in every snapshot that lists the file, so that startup does not need to read any SSTable.
/// </summary>
internal sealed class SSTableMetadata
{
    /// <summary>The original format, whose files have no header or footer and no size limit.</summary>
    public const int FirstFormat = 1;

    public const int CurrentFormat = 2;

    // The positions of the tables in Roots.
    public const int HeadsTable = 0;
    public const int OtherVersionsTable = 1;
    public const int ChangesTable = 2;
    public const int LeaseKeysTable = 3;

    /// <summary><see cref="LowKey"/> and <see cref="HighKey"/> are truncated to this length.</summary>
    public const int MaxBoundBytes = 512;

    /// <summary>Files of the first format truncate their bounds to this length.</summary>
    private const int FirstBoundBytes = 128;

    private const int Tables = 4;

    public int Format { get; set; } = CurrentFormat;

    public long SizeBytes { get; set; }

    public uint Crc { get; set; }

    /// <summary>The roots of the tables: heads (newest versions), other versions, changes by revision, and keys by lease.</summary>
    public BlockAddress[] Roots { get; } = new BlockAddress[Tables];

    public byte[] LowKey { get; set; } = [];

    public byte[] HighKey { get; set; } = [];

    public long FirstRevision { get; set; } = long.MaxValue;

    public long LastRevision { get; set; }

    /// <summary>The lowest revision in the table of changes.</summary>
    public long FirstChange { get; set; } = long.MaxValue;

    /// <summary>The size of the table of changes.</summary>
    public long ChangeBytes { get; set; }

    public int LargestBlockBytes { get; set; }

    /// <summary>The number of keys that this file creates, minus the number that it deletes from older layers.</summary>
    public int NetKeys { get; set; }

    /// <summary>The logical size of all versions in the file.</summary>
    public StoredBytes Bytes { get; set; }

    /// <summary>The logical size that compacting all changes in the file would free.</summary>
    public StoredBytes History { get; set; }

    /// <summary>For each value file, the size of the values that the versions refer to, and the end of the last one.</summary>
    public Dictionary<int, (long UsedBytes, long End)> ValueFiles { get; } = [];

    /// <summary>
    /// Returns a range with all keys of the file. A long <see cref="HighKey"/> may have been truncated, so the range then includes every
    /// key with that prefix, and can overlap the ranges of the neighbouring files.
    /// </summary>
    public KeyRange GetRange() => new(LowKey, HighKey.Length >= FirstBoundBytes ? KeyRange.AfterPrefix(HighKey) : KeyRange.After(HighKey));

    /// <summary>Cuts a key to at most <see cref="MaxBoundBytes"/>, for use as the bound of a range.</summary>
    public static byte[] ToBound(byte[] key) => key[..Math.Min(key.Length, MaxBoundBytes)];

    /// <summary>Reads what <see cref="WriteTo"/> has written.</summary>
    public static SSTableMetadata Read(ISnapshotSource source, bool hasFormat)
    {
        var file = new SSTableMetadata
        {
            SizeBytes = source.ReadNumber(),
            Crc = (uint)source.ReadNumber(),
            FirstRevision = source.ReadNumber(),
            LastRevision = source.ReadNumber(),
            Bytes = source.ReadSizes(),
            History = source.ReadSizes(),
            // ReadId reads any signed number, and this one can be negative.
            NetKeys = (int)source.ReadId(),
            LowKey = source.ReadSized("a key"),
            HighKey = source.ReadSized("a key"),
        };
        foreach (ref var root in file.Roots.AsSpan())
        {
            root = new(source.ReadNumber(), source.ReadCount(), (uint)source.ReadNumber());
            if (root.Length > file.SizeBytes - root.Offset) throw source.CorruptionError("a table ends after its index file");
        }

        for (var number = source.ReadCount(); number > 0; number = source.ReadCount())
            file.ValueFiles[number] = (source.ReadNumber(), source.ReadCount());
        if (hasFormat) file.ReadFormat(source);
        else file.AssumeFirstFormat();
        return file;
    }

    /// <summary>Writes the metadata into a snapshot, or into the file's footer.</summary>
    public void WriteTo(ISnapshotSink sink)
    {
        sink.WriteNumbers(SizeBytes, Crc, FirstRevision, LastRevision);
        sink.WriteSizes(Bytes);
        sink.WriteSizes(History);
        sink.WriteId(NetKeys);
        sink.WriteSized(LowKey);
        sink.WriteSized(HighKey);
        foreach (var root in Roots) sink.WriteNumbers(root.Offset, root.Length, root.Crc);
        foreach (var (number, use) in ValueFiles) sink.WriteNumbers(number, use.UsedBytes, use.End);
        sink.WriteNumber(0);
        sink.WriteNumbers(Format, FirstChange, ChangeBytes, LargestBlockBytes);
    }

    private void ReadFormat(ISnapshotSource source)
    {
        Format = source.ReadCount();
        if (Format > CurrentFormat)
            throw source.NewerFormatError($"an index file has format {Format}, but this release only reads formats 1 to {CurrentFormat}");
        FirstChange = source.ReadNumber();
        ChangeBytes = source.ReadNumber();
        LargestBlockBytes = source.ReadCount();
    }

    /// <summary>Estimates the sizes that the snapshots of feature levels 7 and 8 do not store.</summary>
    private void AssumeFirstFormat()
    {
        Format = FirstFormat;
        FirstChange = FirstRevision;
        ChangeBytes = Roots[ChangesTable].Length == 0 ? 0 : SizeBytes / 2;
        LargestBlockBytes = Roots.Max(root => root.Length);
    }
}

/// <summary>Snapshot encoding helpers that the descriptions of all LSM layers share.</summary>
internal static class LayerFields
{
    public static void WriteSizes(this ISnapshotSink sink, StoredBytes sizes) => sink.WriteNumbers(sizes.Keys, sizes.Values);

    public static StoredBytes ReadSizes(this ISnapshotSource source) => new(source.ReadNumber(), source.ReadNumber());

    /// <summary>
    /// An unbounded range is written with an empty end, which is unambiguous because a range that ends at the empty key would contain
    /// nothing.
    /// </summary>
    public static void WriteRange(this ISnapshotSink sink, KeyRange range)
    {
        sink.WriteSized(range.From);
        sink.WriteSized(range.To);
    }

    public static KeyRange ReadRange(this ISnapshotSource source)
    {
        var from = source.ReadSized("a key");
        var to = source.ReadSized("a key");
        return new(from, to.Length == 0 ? null : to);
    }

    public static int ReadCount(this ISnapshotSource source)
    {
        var count = source.ReadNumber();
        return count <= int.MaxValue ? (int)count : throw source.CorruptionError("a number in its file list is too high");
    }
}
