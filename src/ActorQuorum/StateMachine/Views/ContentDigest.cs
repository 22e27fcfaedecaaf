using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// Hashes the readable content of a store, so that members can be compared for divergence. The hash covers the revision, the compaction
/// revision, skipped revisions, the keys with their readable versions, leases, users, roles, alarms, the deduplication tables and the
/// feature level. Compacted versions are ignored even if they are still in memory. The digest of a view is valid only if it is computed
/// before the next compaction.
/// </summary>
internal static class ContentDigest
{
    /// <summary>
    /// Increment this version when the hash or the effect of a command changes. Digests with different versions are not compared.
    /// </summary>
    public const uint Format = 3;

    /// <summary>Returns a digest of everything in <paramref name="view"/>, in hexadecimal.</summary>
    public static string Compute(KeyValueView view)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Add(hash, view.Level);
        Add(hash, view.Revision);
        Add(hash, view.Compacted);
        if (view.Watermark.Journals > 0) Add(hash, view.Watermark.Journals);
        foreach (var gap in view.Gaps.All)
        {
            Add(hash, gap.Before);
            Add(hash, gap.After);
        }

        new KeyHasher(hash.AppendData, view.Watermark).AddAll(view.Keys.Versions());

        foreach (var lease in view.Keys.Leases.All)
        {
            Add(hash, lease.Id);
            Add(hash, lease.TtlSeconds);
            Add(hash, lease.KeyCount);
            if (lease.RemainingMilliseconds > 0) Add(hash, lease.RemainingMilliseconds);
        }

        hash.AppendData(view.Auth.Encode());
        hash.AppendData(view.Alarms.Encode());
        if (view.Writes != default)
        {
            Add(hash, (long)view.Writes.Checksum);
            Add(hash, (long)view.Writes.CheckpointChecksum);
            Add(hash, view.Writes.CheckpointIndex);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    /// <summary>
    /// Returns the CRC-32C of the keys and their readable versions up to a revision. Members at the same compacted revision get the same
    /// result.
    /// </summary>
    /// <remarks><paramref name="onHashed"/> receives the size of each key and version, and can block to throttle the work.</remarks>
    public static uint Compute(IKeyReader index, long revision, CompactionWatermark compacted, Action<long>? onHashed = null)
    {
        var crc = 0u;
        new KeyHasher(bytes => crc = Crc32C.Append(crc, bytes), compacted, revision).AddAll(index.Versions(), onHashed);
        return crc;
    }

    private static void Add(IncrementalHash hash, long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        hash.AppendData(bytes);
    }
}

/// <summary>Hashes keys and their readable versions up to a revision.</summary>
internal sealed class KeyHasher(Action<ReadOnlySpan<byte>> appendToHash, CompactionWatermark compacted, long revision = long.MaxValue)
{
    /// <summary>The cost, in bytes, that is reported for visiting a version or a key, in addition to its content.</summary>
    private const int MinBytes = 100;

    /// <summary>The hash receives this many bytes at a time, because a call into the native library has a high fixed cost.</summary>
    private const int BatchBytes = 16 << 10;

    private const int GroupBytes = 4 << 10;

    private readonly ArrayBufferWriter<byte> _batch = new();
    private readonly ReadableVersions _readable = new(compacted, revision);
    private bool _hasKey;

    /// <summary>Whether to hash the checksum of each value instead of its bytes, which avoids reading the value files.</summary>
    public bool UsesChecksums { get; init; }

    public void AddAll(IEnumerable<KeyVersion> versions, Action<long>? onHashed = null)
    {
        // Versions are added in small groups, so that the CPU can load their values from the cache in parallel.
        List<KeyVersion> group = [];
        var keyBytes = 0;
        foreach (var version in versions)
        {
            group.Add(version);
            keyBytes += MinBytes + version.Key.Length;
            if (keyBytes >= GroupBytes) AddGroup();
        }

        AddGroup();
        Complete();

        void AddGroup()
        {
            StoredValue.Prefetch<KeyVersion>(CollectionsMarshal.AsSpan(group));
            foreach (var version in group)
            {
                var bytes = Add(version);
                onHashed?.Invoke(bytes);
            }

            group.Clear();
            keyBytes = 0;
        }
    }

    /// <summary>Adds the next version of the index, and returns the approximate number of bytes hashed.</summary>
    public long Add(KeyVersion version)
    {
        if (!_readable.Accept(version)) return MinBytes;
        if (_readable.IsNewKey)
        {
            EndKey();
            Write(version.Key.Length);
            _batch.Write(version.Key);
            _hasKey = true;
        }

        Write(version.ModRevision, version.CreateRevision, version.Version, version.Lease, version.ValueLength);
        if (UsesChecksums) Write(version.Crc);
        else version.CopyTo(Reserve(version.ValueLength), fillsCache: false);
        if (_batch.WrittenCount >= BatchBytes) Flush();
        return MinBytes + (_readable.IsNewKey ? MinBytes + version.Key.Length : 0)
            + (UsesChecksums && version.Reference is not null ? 0 : version.ValueLength);
    }

    /// <summary>Passes the remaining bytes to the hash. Call this method after the last version.</summary>
    public void Complete()
    {
        EndKey();
        Flush();
    }

    /// <summary>Zero marks the end of a key's versions, because no version has that revision.</summary>
    private void EndKey()
    {
        if (_hasKey) Write(0);
        _hasKey = false;
    }

    private void Write(params ReadOnlySpan<long> numbers)
    {
        var bytes = Reserve(sizeof(long) * numbers.Length);
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(bytes[(sizeof(long) * i)..], numbers[i]);
    }

    private Span<byte> Reserve(int length)
    {
        var bytes = _batch.GetSpan(length)[..length];
        _batch.Advance(length);
        return bytes;
    }

    private void Flush()
    {
        appendToHash(_batch.WrittenSpan);
        _batch.ResetWrittenCount();
    }
}
