using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using ActorQuorum.Core;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Tables;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>A key version together with the location of its value.</summary>
/// <param name="Version">The version.</param>
/// <param name="Reference">The value's location in a value file, or null to store the value inline.</param>
internal readonly record struct PlacedVersion(KeyVersion Version, ValueReference? Reference);

/// <summary>
/// Writes one SSTable (<see cref="SSTable"/>) from keys in ascending order, for a <see cref="SortedRunWriter"/>. The two tables of versions
/// are streamed to the file. The tables of changes by revision and of keys by lease have a different order, so their rows are buffered in
/// memory and sorted when the file is completed.
/// </summary>
internal sealed class SSTableWriter : IDisposable
{
    private readonly ValueStore _store;
    private readonly BlockWriter _output;
    private readonly TableWriter _heads;
    private readonly TableWriter _otherVersions;
    private readonly RowSorter _changes;
    private readonly RowSorter _leaseKeys;
    private readonly ArrayBufferWriter<byte> _fields = new();
    private readonly SSTableMetadata _metadata = new();
    private readonly KeySizes _sizes;
    private byte[]? _lastKey;

    /// <param name="store">The store in which the file is created.</param>
    /// <param name="keptFreeBytes">The space to leave free on the disk, in addition to the reserve.</param>
    public SSTableWriter(ValueStore store, long keptFreeBytes)
    {
        _store = store;
        _output = new(store, keptFreeBytes);
        _sizes = new() { MinDiskBytes = store.Options.InlineBytes + 1 };
        _heads = new(_output, hasFilter: true);
        _otherVersions = new(_output);
        _changes = new(store);
        _leaseKeys = new(store);
        Span<byte> format = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(format, SSTableMetadata.CurrentFormat);
        _output.AddRaw([.. Magic, .. format]);
    }

    /// <summary>The first and the last bytes of an SSTable.</summary>
    public static ReadOnlySpan<byte> Magic => "AQ-IDX\r\n"u8;

    public ValueFile File => _output.File;

    /// <summary>The size of the rows that wait in memory.</summary>
    public long BufferedBytes => _changes.SizeBytes + _leaseKeys.SizeBytes;

    /// <summary>The approximate size of the file if it were completed now.</summary>
    public long SizeBytes => _output.SizeBytes + BufferedBytes;

    /// <summary>Null until the file is complete.</summary>
    public SSTable? Result { get; private set; }

    /// <summary>Adds a key with its versions.</summary>
    /// <param name="versions">The versions of one key, newest first.</param>
    /// <param name="shadowsLive">Whether the key was live before the oldest of these versions.</param>
    /// <param name="replaced">Describes that live version. It is needed only if the oldest version is not compacted.</param>
    /// <param name="compacted">The oldest readable revision of the key.</param>
    public void AddKey(ReadOnlySpan<PlacedVersion> versions, bool shadowsLive, ReplacedVersionInfo replaced, long compacted)
    {
        var newest = versions[0].Version;
        Invariant.Check(_lastKey is null || newest.Key.AsSpan().SequenceCompareTo(_lastKey) > 0, "an index file got its keys out of order");
        if (_lastKey is null) _metadata.LowKey = SSTableMetadata.ToBound(newest.Key);
        _lastKey = newest.Key;
        for (var i = 0; i < versions.Length; i++)
            AddVersion(versions[i], isNewest: i == 0, shadowsLive, i == versions.Length - 1 ? replaced : default);
        if (newest.Lease != 0) _leaseKeys.Add(newest.Lease, newest.Key, []);
        AddChanges(versions, shadowsLive, replaced, compacted);
    }

    /// <summary>
    /// Writes the remaining tables and the footer incrementally, yielding the size of each row. The file is then durable, and still open.
    /// </summary>
    public IEnumerable<int> Complete()
    {
        _metadata.Roots[SSTableMetadata.HeadsTable] = _heads.Complete();
        _metadata.Roots[SSTableMetadata.OtherVersionsTable] = _otherVersions.Complete();
        var changesStart = _output.SizeBytes;
        var table = new TableWriter(_output);
        _metadata.FirstChange = _changes.Sort();
        for (var i = 0; i < _changes.Count; i++) yield return CopyChange(table);
        _metadata.Roots[SSTableMetadata.ChangesTable] = table.Complete();
        _metadata.ChangeBytes = _output.SizeBytes - changesStart;

        table = new(_output);
        _leaseKeys.Sort();
        for (var i = 0; i < _leaseKeys.Count; i++) yield return CopyLeaseKey(table);
        _metadata.Roots[SSTableMetadata.LeaseKeysTable] = table.Complete();

        WriteFooter();
        _output.Complete();
        _metadata.SizeBytes = _output.SizeBytes;
        _metadata.Crc = _output.Crc;
        Result = new(_store, File, _metadata);
    }

    /// <summary>Frees the buffers, without deleting the file.</summary>
    public void Dispose()
    {
        _changes.Dispose();
        _leaseKeys.Dispose();
        File.EndWriting();
    }

    private void AddVersion(in PlacedVersion placed, bool isNewest, bool shadowsLive, ReplacedVersionInfo replaced)
    {
        var (version, reference) = placed;

        // The table of heads has each key's newest version, unless that is a tombstone which hides nothing. Each of its rows begins with
        // NetKeys so far (keys created minus keys deleted), so that ranges can be counted without a scan.
        var isHead = isNewest && (version.IsLive || shadowsLive);
        var row = (isHead ? _heads : _otherVersions).Add(version.Key, version.ModRevision);
        if (isHead)
        {
            row.Signed(_metadata.NetKeys);
            _metadata.NetKeys += (version.IsLive ? 1 : 0) - (shadowsLive ? 1 : 0);
        }

        var flags = version.IsLive ? SSTable.IsLive : 0;
        if (shadowsLive) flags |= SSTable.ShadowsLive;
        if (version.Lease != 0) flags |= SSTable.HasLease;
        if (reference is not null) flags |= SSTable.HasReference;
        if (replaced.IsLive) flags |= SSTable.HasReplaced;
        row.Number(flags);
        if (version.IsLive)
        {
            row.Number(version.ModRevision - version.CreateRevision);
            row.Number(version.Version);
        }

        if (version.Lease != 0) row.Number(version.Lease);
        if (reference is { } stored) AddReference(row, stored);
        else row.Bytes(version.Value.Span);
        if (replaced.IsLive) row.Number(replaced.Code);

        _metadata.Bytes += _sizes.Measure(version, withKey: isNewest);
        _metadata.FirstRevision = Math.Min(_metadata.FirstRevision, version.ModRevision);
        _metadata.LastRevision = Math.Max(_metadata.LastRevision, version.ModRevision);
    }

    private void AddReference(ArrayBufferWriter<byte> row, in ValueReference value)
    {
        row.Number(value.Location);
        row.Number(value.Length);
        row.Checksum(value.Crc);
        ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_metadata.ValueFiles, ValueFiles.GetNumber(value.Location), out _);
        use.UsedBytes += value.Length;
        use.End = Math.Max(use.End, (uint)value.Location + value.Length);
    }

    /// <summary>
    /// Adds a key's rows to the table of changes, one for each revision that is not compacted. Several versions from one transaction are
    /// combined into one row.
    /// </summary>
    private void AddChanges(ReadOnlySpan<PlacedVersion> versions, bool shadowsLive, ReplacedVersionInfo replaced, long compacted)
    {
        for (var i = 0; i < versions.Length && versions[i].Version.ModRevision >= compacted;)
        {
            var last = versions[i].Version;
            StoredBytes history = default;
            for (; i < versions.Length && versions[i].Version.ModRevision == last.ModRevision; i++)
                history += _sizes.MeasureHistory(
                    versions[i].Version, i + 1 < versions.Length ? ReplacedVersionInfo.Of(versions[i + 1].Version) : replaced);

            // Whether the key existed before this change follows from the previous version, or else from the older layers. For a change at
            // the compaction revision, the previous version has been dropped, but a delete proves that the key existed.
            var wasLive = i < versions.Length ? versions[i].Version.IsLive : shadowsLive || (last.ModRevision == compacted && !last.IsLive);
            _fields.ResetWrittenCount();
            _fields.Signed((last.IsLive ? 1 : 0) - (wasLive ? 1 : 0));
            _fields.Number(history.Keys);
            _fields.Number(history.Values);
            _changes.Add(last.ModRevision, last.Key, _fields.WrittenSpan);
        }
    }

    /// <summary>Writes the next sorted change, preceded by the running total of the history size. Returns the length of its key.</summary>
    private int CopyChange(TableWriter table)
    {
        var key = _changes.ReadNext(out var fields);
        var netKeys = fields.Signed();
        var history = new StoredBytes(fields.Number(), fields.Number());
        var row = table.Add(key);
        row.Number(_metadata.History.Keys);
        row.Number(_metadata.History.Values);
        row.Signed(netKeys);
        row.Number(history.Keys);
        row.Number(history.Values);
        _metadata.History += history;
        return key.Length;
    }

    private int CopyLeaseKey(TableWriter table)
    {
        var key = _leaseKeys.ReadNext(out _);
        table.Add(key);
        return key.Length;
    }

    /// <summary>The size and checksum in the footer cover only the bytes before it.</summary>
    private void WriteFooter()
    {
        _metadata.HighKey = SSTableMetadata.ToBound(_lastKey ?? []);
        _metadata.LargestBlockBytes = _output.LargestBlockBytes;
        _metadata.SizeBytes = _output.SizeBytes;
        _metadata.Crc = _output.Crc;
        var footer = new ArrayBufferWriter<byte>();
        _metadata.WriteTo(new FooterSink(footer));
        var crc = Crc32C.Append(0, footer.WrittenSpan);

        // Checksum writes any four-byte number, here the footer's length.
        footer.Checksum((uint)footer.WrittenCount);
        footer.Checksum(crc);
        footer.Raw(Magic);
        _output.AddRaw(footer.WrittenSpan);
    }

    private sealed class FooterSink(ArrayBufferWriter<byte> footer) : ISnapshotSink
    {
        public long WrittenBytes => footer.WrittenCount;

        public void Write(ReadOnlySpan<byte> bytes) => footer.Raw(bytes);
    }
}
