using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Imports an etcd snapshot (a bbolt database followed by its SHA-256 hash), as <c>aq snapshot restore</c> does to migrate from etcd. It
/// verifies the hash, and converts the keys, leases, users and roles to a <see cref="KeyValueStore"/> (docs/internals/formats.md,
/// "A snapshot of etcd").
/// </summary>
internal sealed class EtcdSnapshotReader(BoltFile file, EtcdReadOptions options, List<string> warnings)
{
    private const int SectorBytes = 512;
    private const int ChunkBytes = 1 << 20;
    private const int MaxVersionLength = 32;

    private static readonly Version s_newestStorage = new(3, 7);

    private readonly Dictionary<long, (long TtlSeconds, long Remaining)> _leases = [];
    private long _compacted = CompactedRevision.None;
    private long _index = 1;
    private long _term = 1;
    private Version? _version;
    private bool _hasCorruptAlarm;

    /// <summary>Reads a snapshot. Large values stay in the file, so the file must stay open while the result is used.</summary>
    /// <exception cref="SnapshotDamagedException">The file is truncated or corrupt.</exception>
    /// <exception cref="SnapshotRefusedException">The file has no hash, exceeds a limit, or has an unknown version.</exception>
    public static EtcdSnapshot Read(IFile file, string path, EtcdReadOptions options)
    {
        var header = BoltHeader.Read(file, path);
        List<string> warnings = [];
        var hash = VerifyHash(file, path, options.SkipsHashCheck, warnings);
        var bolt = new BoltFile(file, path, header);
        try
        {
            return new EtcdSnapshotReader(bolt, options, warnings).ReadBuckets(hash, new(file, path));
        }
        catch (InvalidProtocolBufferException)
        {
            throw bolt.CorruptionError("an entry cannot be decoded");
        }
    }

    /// <summary>Returns the hash of the database. As in etcd, the length of the file shows whether a hash follows the database.</summary>
    private static byte[] VerifyHash(IFile file, string path, bool isSkipped, List<string> warnings)
    {
        var length = file.Length - (file.Length % SectorBytes);
        var hasHash = file.Length - length == SHA256.HashSizeInBytes;
        if (!hasHash && length != file.Length)
            throw new SnapshotDamagedException(path, length, $"it ends with {file.Length - length} bytes that are not a SHA-256 hash");
        if (!hasHash && !isSkipped)
        {
            throw new SnapshotRefusedException(
                path,
                "it has no hash at its end. If it comes from `etcdctl snapshot save`, it is truncated. "
                + "If it is a copy of etcd's member/snap/db, add --skip-hash-check");
        }

        var actual = ComputeHash(file, length);
        Span<byte> stored = stackalloc byte[SHA256.HashSizeInBytes];
        if (file.Read(length, stored) == stored.Length && stored.SequenceEqual(actual)) return actual;
        if (!isSkipped) throw new SnapshotDamagedException(path, length, "its SHA-256 hash does not match its content");
        warnings.Add(hasHash
            ? "The hash does not match, so the file has changed since it was saved. Values may be corrupt."
            : "The file has no hash, so corrupt values cannot be detected. It can lack the last writes unless etcd was stopped cleanly.");
        return actual;
    }

    private static byte[] ComputeHash(IFile file, long length)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var buffer = MemoryPool<byte>.Shared.Rent((int)Math.Min(length, ChunkBytes));
        for (var at = 0L; at < length; at += ChunkBytes)
        {
            var chunk = buffer.Memory.Span[..(int)Math.Min(ChunkBytes, length - at)];
            hash.AppendData(chunk[..file.Read(at, chunk)]);
        }

        return hash.GetHashAndReset();
    }

    private static Version? ParseVersion(ReadOnlySpan<byte> text) =>
        text.Length <= MaxVersionLength && Version.TryParse(Encoding.ASCII.GetString(text), out var version)
            ? new(version.Major, version.Minor)
            : null;

    private EtcdSnapshot ReadBuckets(byte[] hash, BoltValues values)
    {
        file.Read("meta", ReadMeta);
        if (file.Has("cluster"))
            file.Read("cluster", (key, value) => _version = key.SequenceEqual("clusterVersion"u8) ? ParseVersion(value) : _version);
        if (file.Has("alarm"))
            file.Read("alarm", (key, _) => _hasCorruptAlarm |= AlarmMember.Parser.ParseFrom(key).Alarm == AlarmType.Corrupt);
        file.Read("lease", ReadLease);
        var users = new EtcdUsers(file, options.QuotaBytes);
        var auth = users.Read();
        var keys = new EtcdKeys(file, values, _compacted, options);
        file.Read("key", keys.Add);
        file.CheckRemaining();

        var store = new KeyValueStore();
        var index = keys.Build(_leases);
        store.ReplaceState(new(index, keys.Revision, index.History.Oldest, auth, AlarmSet.None, FeatureLevel.Current));
        CheckQuotas(store.Space.SizeBytes, index.Sizes.DiskBytes);
        if (_hasCorruptAlarm) warnings.Add("etcd had raised the alarm CORRUPT. Check that this snapshot comes from a healthy member.");
        Warn(keys.OrphanCount, "Keys whose lease does not exist are kept without a lease");
        Warn(users.UnusablePasswordCount, "Users whose stored password is not a bcrypt hash cannot log in, as in etcd");
        Warn(users.EmptyPermissionCount, "Permissions that grant nothing in etcd are not imported");
        return new(store, _index, _term, hash) { Version = _version, LargestBytes = keys.LargestBytes, Warnings = warnings };
    }

    private void ReadMeta(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        // A scheduled compaction may already have removed changes, and etcd completes it when it starts.
        if (key.SequenceEqual("finishedCompactRev"u8) || key.SequenceEqual("scheduledCompactRev"u8))
            _compacted = Math.Max(_compacted, EtcdKeys.ReadRevision(file, value).Main);
        else if (key.SequenceEqual("consistent_index"u8)) _index = ReadNumber(value);
        else if (key.SequenceEqual("term"u8)) _term = ReadNumber(value);
        else if (key.SequenceEqual("storageVersion"u8) && !value.IsEmpty) CheckStorageVersion(value);
    }

    private long ReadNumber(ReadOnlySpan<byte> value) =>
        value.Length == sizeof(long) && BinaryPrimitives.ReadInt64BigEndian(value) is >= 0 and < EtcdKeys.MaxNumber and var number
            ? Math.Max(1, number)
            : throw file.CorruptionError("its index or term is malformed");

    private void CheckStorageVersion(ReadOnlySpan<byte> value)
    {
        var version = ParseVersion(value) ?? throw file.CorruptionError("its storage version is malformed");
        if (version <= s_newestStorage) return;
        throw file.RejectionError(
            $"it has the storage format of etcd {version}, but this release only reads formats up to {s_newestStorage}. "
            + "Use a later release, or downgrade etcd first");
    }

    private void ReadLease(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var lease = EtcdLease.Parser.ParseFrom(value);
        if (key.Length != sizeof(long) || BinaryPrimitives.ReadInt64BigEndian(key) != lease.Id || lease.Id == 0
            || lease.TtlSeconds > LeaseTable.MaxTtlSeconds)
            throw file.CorruptionError("a lease has an invalid ID or TTL");
        var ttlSeconds = Math.Max(lease.TtlSeconds, LeaseTable.MinTtlSeconds);
        _leases.Add(lease.Id, (ttlSeconds, Math.Clamp(lease.RemainingSeconds, 0, ttlSeconds) * TimeSpan.MillisecondsPerSecond));
        CheckQuotas((long)_leases.Count * StoreSpace.LeaseBytes, diskBytes: 0);
    }

    private void CheckQuotas(long memoryBytes, long diskBytes)
    {
        if (options.FindExceededQuota(memoryBytes, diskBytes) is { } problem) throw file.RejectionError(problem);
    }

    private void Warn(int count, string text)
    {
        if (count > 0) warnings.Add($"{text} (found {count}).");
    }
}
