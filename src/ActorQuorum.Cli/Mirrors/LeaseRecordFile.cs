using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Platform.LocalFiles;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>The lease that a key has in the source of a mirror.</summary>
/// <param name="Id">The lease ID, or zero for a key without a lease.</param>
/// <param name="TtlSeconds">The granted TTL, or zero if the lease had already expired.</param>
internal readonly record struct RecordedLease(long Id, long TtlSeconds);

/// <summary>
/// Records which lease each key copied by <c>aq mirror</c> has in the source, because the target gets the leases only when the mirror
/// finishes. The records are kept in a file, so that a mirror can finish after its source is lost.
/// </summary>
/// <remarks>
/// The file is an append-only log that is rewritten when most of it is obsolete. A record has a hash of the key (16 bytes), the lease ID
/// (8) and the TTL (8). The last record of a key wins.
/// </remarks>
internal sealed class LeaseRecordFile : IDisposable
{
    private const int RecordBytes = 32;
    private const int MinRewrittenRecords = 10_000;

    private readonly string _path;

    /// <summary>The lease for each key hash. <c>Round</c> is the number of the last full scan that saw the key.</summary>
    private readonly Dictionary<UInt128, (RecordedLease Lease, int Round)> _byKey = [];
    private readonly MemoryStream _unwritten = new();

    /// <summary>Null until there is something to write, so that a missing file is still missing after a failed run.</summary>
    private FileStream? _file;
    private int _scanNumber;

    public LeaseRecordFile(string path)
    {
        _path = path;
        WasMissing = !File.Exists(path);
        if (WasMissing) return;
        _file = Open(path, FileMode.Open);
        var reader = new BufferedStream(_file);
        var record = new byte[RecordBytes];
        while (reader.ReadAtLeast(record, RecordBytes, throwOnEndOfStream: false) == RecordBytes)
        {
            var id = BinaryPrimitives.ReadInt64BigEndian(record.AsSpan(16));
            Remember(BinaryPrimitives.ReadUInt128BigEndian(record), new(id, BinaryPrimitives.ReadInt64BigEndian(record.AsSpan(24))));
        }

        // A crash may have left the last record incomplete.
        _file.Position = _file.Length - (_file.Length % RecordBytes);
    }

    public bool WasMissing { get; }

    /// <summary>The number of keys with a lease.</summary>
    public int Count => _byKey.Count;

    public IEnumerable<RecordedLease> Leases => _byKey.Values.Select(entry => entry.Lease).Distinct();

    public RecordedLease Find(ByteString key) => _byKey.Count == 0 ? default : _byKey.GetValueOrDefault(Hash(key)).Lease;

    public void Set(ByteString key, RecordedLease lease)
    {
        if (lease.Id == 0 && _byKey.Count == 0) return;
        var hash = Hash(key);
        if (_byKey.GetValueOrDefault(hash).Lease != lease) Write(_unwritten, hash, lease);
        Remember(hash, lease);
    }

    /// <summary>Starts a full scan of the source, during which <see cref="Set"/> is called for every key.</summary>
    public void BeginFullScan() => _scanNumber++;

    /// <summary>Removes the keys that the full scan has not seen, and rewrites the file.</summary>
    public void EndFullScan()
    {
        foreach (var (hash, entry) in _byKey)
            if (entry.Round != _scanNumber)
                _byKey.Remove(hash);
        Rewrite();
    }

    public void Flush()
    {
        if (_unwritten.Length == 0) return;
        if (_file is null)
        {
            Rewrite();
            return;
        }

        _unwritten.WriteTo(_file);
        _unwritten.SetLength(0);
        _file.Flush();
        PlatformCalls.FlushData(_file.SafeFileHandle, _path);
        if (_file.Length / RecordBytes > (2L * _byKey.Count) + MinRewrittenRecords) Rewrite();
    }

    public void Dispose()
    {
        _file?.Dispose();
        _unwritten.Dispose();
    }

    private static FileStream Open(string path, FileMode mode) => new(path, mode, FileAccess.ReadWrite, FileShare.None);

    private static UInt128 Hash(ByteString key) => BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(key.Span));

    private static void Write(Stream output, UInt128 hash, RecordedLease lease)
    {
        Span<byte> record = stackalloc byte[RecordBytes];
        BinaryPrimitives.WriteUInt128BigEndian(record, hash);
        BinaryPrimitives.WriteInt64BigEndian(record[16..], lease.Id);
        BinaryPrimitives.WriteInt64BigEndian(record[24..], lease.TtlSeconds);
        output.Write(record);
    }

    private void Remember(UInt128 hash, RecordedLease lease)
    {
        if (lease.Id == 0) _byKey.Remove(hash);
        else _byKey[hash] = (lease, _scanNumber);
    }

    private void Rewrite()
    {
        using var next = new AtomicFile(_path, isPrivate: false);
        var output = new BufferedStream(next.Stream);
        foreach (var (hash, entry) in _byKey) Write(output, hash, entry.Lease);
        output.Flush();
        _file?.Dispose();
        next.Commit(replaces: true);
        _file = Open(_path, FileMode.Open);
        _file.Position = _file.Length;
        _unwritten.SetLength(0);
    }
}
