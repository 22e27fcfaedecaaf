using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Platform.LocalFiles;
using Google.Protobuf;

namespace ActorQuorum.Cli.Mirrors;

/// <param name="Id">The id. Zero for a key without a lease.</param>
/// <param name="TtlSeconds">The time that it was granted for. Zero if it had ended already.</param>
internal readonly record struct NotedLease(long Id, long TtlSeconds);

/// <summary>
/// The leases of the copied keys, which the target gets only at the end. A file keeps them, so that a mirror can finish without its
/// source. Each record has a hash of the key (16 bytes), the lease's id (8) and its time to live (8). A later one replaces an earlier one.
/// </summary>
internal sealed class LeaseNotes : IDisposable
{
    private const int RecordBytes = 32;
    private const int MinRewrittenRecords = 10_000;

    private readonly string _path;
    private readonly Dictionary<UInt128, (NotedLease Lease, int Round)> _byKey = [];
    private readonly MemoryStream _unwritten = new();

    /// <summary>Null until there is something to write, so that a missing file is still missing after a failed run.</summary>
    private FileStream? _file;
    private int _round;

    public LeaseNotes(string path)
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

        // A crash can have cut the last record.
        _file.Position = _file.Length - (_file.Length % RecordBytes);
    }

    public bool WasMissing { get; }

    /// <summary>The number of keys with a lease.</summary>
    public int Count => _byKey.Count;

    public IEnumerable<NotedLease> Leases => _byKey.Values.Select(note => note.Lease).Distinct();

    public NotedLease Find(ByteString key) => _byKey.Count == 0 ? default : _byKey.GetValueOrDefault(Hash(key)).Lease;

    public void Set(ByteString key, NotedLease lease)
    {
        if (lease.Id == 0 && _byKey.Count == 0) return;
        var hash = Hash(key);
        if (_byKey.GetValueOrDefault(hash).Lease != lease) Write(_unwritten, hash, lease);
        Remember(hash, lease);
    }

    /// <summary>Begins to note all keys of the source.</summary>
    public void BeginRound() => _round++;

    /// <summary>Forgets the keys that this round has not noted.</summary>
    public void EndRound()
    {
        foreach (var (hash, note) in _byKey)
            if (note.Round != _round)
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

    private static void Write(Stream output, UInt128 hash, NotedLease lease)
    {
        Span<byte> record = stackalloc byte[RecordBytes];
        BinaryPrimitives.WriteUInt128BigEndian(record, hash);
        BinaryPrimitives.WriteInt64BigEndian(record[16..], lease.Id);
        BinaryPrimitives.WriteInt64BigEndian(record[24..], lease.TtlSeconds);
        output.Write(record);
    }

    private void Remember(UInt128 hash, NotedLease lease)
    {
        if (lease.Id == 0) _byKey.Remove(hash);
        else _byKey[hash] = (lease, _round);
    }

    private void Rewrite()
    {
        using var next = new WholeFile(_path, isPrivate: false);
        var output = new BufferedStream(next.Stream);
        foreach (var (hash, note) in _byKey) Write(output, hash, note.Lease);
        output.Flush();
        _file?.Dispose();
        next.Commit(replaces: true);
        _file = Open(_path, FileMode.Open);
        _file.Position = _file.Length;
        _unwritten.SetLength(0);
    }
}
