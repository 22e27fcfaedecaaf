using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Hashes the readable content of a store: the revision, the compacted revision, the gaps, the keys with their readable versions, and
/// the leases, users, roles, alarms, past writes and feature level. Compacted versions are ignored even if they are still in memory. The
/// digest of a view is valid only if it is computed before the next compaction.
/// </summary>
internal static class ContentDigest
{
    /// <summary>
    /// Increment this version when the hash or the effect of a command changes. Digests with different versions are not compared.
    /// </summary>
    public const uint Format = 3;

    private const int MinBytes = 100;

    /// <summary>Returns a digest of everything in <paramref name="view"/>, in hexadecimal.</summary>
    public static string Compute(KeyValueView view)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Add(hash, view.Level);
        Add(hash, view.Revision);
        Add(hash, view.Compacted);
        foreach (var gap in view.Gaps.All)
        {
            Add(hash, gap.Before);
            Add(hash, gap.After);
        }

        foreach (var slot in view.Index.All())
        {
            Add(hash, slot, view.Compacted);
        }

        foreach (var lease in view.Index.Leases.All)
        {
            Add(hash, lease.Id);
            Add(hash, lease.TtlSeconds);
            Add(hash, lease.Keys.Count);
            if (lease.RemainingMilliseconds > 0) Add(hash, lease.RemainingMilliseconds);
        }

        hash.AppendData(view.Auth.Encode());
        hash.AppendData(view.Alarms.Encode());
        if (view.Writes != default)
        {
            Add(hash, (long)view.Writes.Checksum);
            Add(hash, (long)view.Writes.Seal);
            Add(hash, view.Writes.SealIndex);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    /// <summary>
    /// Hashes the keys and their readable versions up to a revision. Members with the same compacted revision get the same hash.
    /// </summary>
    /// <remarks><paramref name="onHashed"/> gets the size of each key and version, and can block to slow the work down.</remarks>
    public static uint Compute(KeyIndexRoot index, long revision, long compacted, Action<long>? onHashed = null)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var slot in index.All())
        {
            Add(hash, slot, compacted, revision, onHashed: onHashed);
            onHashed?.Invoke(MinBytes + slot.Key.Length);
        }

        return BinaryPrimitives.ReadUInt32LittleEndian(hash.GetHashAndReset());
    }

    /// <summary>Hashes a key and its readable versions up to a revision. Returns the approximate number of bytes hashed.</summary>
    /// <remarks>With <paramref name="usesChecksums"/>, it hashes the checksum of each value, and so does not read the disk.</remarks>
    public static long Add(
        IncrementalHash hash, IndexSlot slot, long compacted, long revision = long.MaxValue, bool usesChecksums = false,
        Action<long>? onHashed = null)
    {
        var bytes = (long)MinBytes;
        var newest = slot.Newest;
        while (newest is not null && newest.ModRevision > revision)
        {
            newest = newest.Older;
        }

        if (newest is null || !IsReadable(newest, compacted))
        {
            return bytes;
        }

        Add(hash, slot.Key.Length);
        hash.AppendData(slot.Key);
        for (var version = newest; version is not null && IsReadable(version, compacted); version = version.Older)
        {
            Add(hash, version.ModRevision);
            Add(hash, version.CreateRevision);
            Add(hash, version.Version);
            Add(hash, version.Lease);
            Add(hash, version.ValueLength);
            if (usesChecksums) Add(hash, version.Crc);
            else hash.AppendData(version.Read(keeps: false).Span);
            bytes += MinBytes + (usesChecksums && version.Reference is not null ? 0 : version.ValueLength);
            onHashed?.Invoke(MinBytes + version.ValueLength);
            if (version.ModRevision <= compacted)
            {
                break;
            }
        }

        // Zero marks the end of the versions, because no version has that revision.
        Add(hash, 0);
        return bytes;
    }

    // A tombstone below the compacted revision is skipped, because to a reader it is the same as a key that never existed.
    private static bool IsReadable(KeyVersion version, long compacted) => version.IsLive || version.ModRevision >= compacted;

    private static void Add(IncrementalHash hash, long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        hash.AppendData(bytes);
    }
}
