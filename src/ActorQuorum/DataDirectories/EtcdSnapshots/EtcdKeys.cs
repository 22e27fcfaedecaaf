using System.Buffers.Binary;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Builds this store's key index from the bucket <c>key</c> of an etcd snapshot, for <see cref="EtcdSnapshotReader"/>. That bucket has one
/// entry for each change, ordered by revision. The history after the compaction revision is checked to be complete and consistent, so that
/// a watch cannot miss a change.
/// </summary>
/// <param name="file">The database.</param>
/// <param name="values">Reads the large values later.</param>
/// <param name="compacted">The compacted revision.</param>
/// <param name="options">The parts to keep in memory.</param>
internal sealed class EtcdKeys(BoltFile file, BoltValues values, long compacted, EtcdReadOptions options)
{
    /// <summary>
    /// The limit for imported revisions, indexes and terms. It keeps them below 2^53 even after a later restore has skipped ahead.
    /// </summary>
    public const long MaxNumber = 1L << 52;

    private const int RevisionBytes = 17;

    private readonly Dictionary<Bytes, KeyVersion> _newest = [];
    private KeySizes _sizes = new() { MinDiskBytes = options.InlineBytes + 1 };
    private (long Main, long Sub) _last = (Math.Max(compacted, 1), -1);

    /// <summary>The store's current revision: that of the last change, or the compaction revision if no change follows it.</summary>
    public long Revision => _last.Main;

    /// <summary>The size of the largest live key with its value.</summary>
    public int LargestBytes { get; private set; }

    /// <summary>
    /// The number of live keys whose lease does not exist. They are imported without a lease, because in etcd they would never expire
    /// either.
    /// </summary>
    public int OrphanCount { get; private set; }

    /// <summary>
    /// Parses etcd's revision key: the main revision (8 bytes, big-endian), an underscore, and the sub-revision (8 bytes).
    /// </summary>
    public static (long Main, long Sub) ReadRevision(BoltFile file, ReadOnlySpan<byte> bytes) =>
        bytes.Length == RevisionBytes && bytes[8] == '_'
        && (BinaryPrimitives.ReadInt64BigEndian(bytes), BinaryPrimitives.ReadInt64BigEndian(bytes[9..]))
            is ( >= 0 and < MaxNumber, >= 0) found
            ? found
            : throw file.CorruptionError("a revision is malformed or too high");

    /// <summary>
    /// Adds one change. <paramref name="entry"/> is its revision key, and <paramref name="value"/> is its encoded <c>KeyValue</c>.
    /// </summary>
    public void Add(ReadOnlySpan<byte> entry, ReadOnlySpan<byte> value)
    {
        // etcd appends a 't' to the revision key of a tombstone.
        var isTombstone = entry is [.., (byte)'t'] && entry.Length > RevisionBytes;
        var (revision, sub) = ReadRevision(file, isTombstone ? entry[..^1] : entry);
        if (revision > compacted) Advance(revision, sub);

        // etcdutl's --bump-revision leaves an empty entry at a compacted revision.
        else if (value.IsEmpty) return;

        var pair = KeyValue.Parser.ParseFrom(value);
        if (pair.Key.IsEmpty) throw file.CorruptionError($"the change of revision {revision} has no key");
        var key = pair.Key.ToByteArray();
        var older = _newest.GetValueOrDefault(new Bytes(key));
        if (!(isTombstone ? IsValidDelete(pair, revision, older) : IsValidPut(pair, revision, older)))
            throw file.CorruptionError($"the change of revision {revision} does not match the history of its key");

        key = older?.Key ?? key;
        var bytes = options.KeepsValues ? pair.Value.Memory : default;

        // A large value stays in the file, and the version holds only a reference to it. A small value is kept in memory.
        var version = bytes.Length > options.InlineBytes && values.Find(bytes.Span, value, file.ValueOffset) is { } reference
            ? KeyVersion.Restored(key, revision, pair.CreateRevision, pair.Version, reference, pair.Lease)
            : KeyVersion.Restored(key, revision, pair.CreateRevision, pair.Version, bytes, pair.Lease);
        _sizes = _sizes.With(version, older);
        if (older is not null) version.LinkOlder(older);
        if (revision <= compacted || !options.KeepsHistory)
        {
            _sizes = _sizes.WithoutOlderThan(version);
            version.DropOlder();
        }

        _newest[new Bytes(version.Key)] = version;
        if (options.FindExceededQuota(_sizes.TotalBytes, _sizes.DiskBytes) is { } problem) throw file.RejectionError(problem);
    }

    /// <summary>Builds the index from the changes that were added.</summary>
    /// <param name="leases">The TTL and the remaining milliseconds of each lease, by its ID.</param>
    public KeyIndex Build(IReadOnlyDictionary<long, (long TtlSeconds, long Remaining)> leases)
    {
        var builder = new KeyIndexBuilder(_sizes.MinDiskBytes);
        var oldest = options.KeepsHistory ? compacted : Revision;
        KeyVersion[] sorted = [.. _newest.Values.Where(version => version.IsLive || version.ModRevision >= oldest)];
        Array.Sort(sorted, SortedMerge.ByKey);
        foreach (var stored in sorted)
        {
            var newest = stored.Lease == 0 || leases.ContainsKey(stored.Lease) ? stored : WithoutLease(stored);
            builder.Add(newest);
            if (newest.IsLive) LargestBytes = Math.Max(LargestBytes, newest.Key.Length + newest.ValueLength);
        }

        var keysByLease = builder.CountKeysByLease();
        return builder.Build(Revision, oldest, RevisionGaps.None, leases.Select(lease =>
            new Lease(lease.Key, lease.Value.TtlSeconds, keysByLease.GetValueOrDefault(lease.Key))
            {
                RemainingMilliseconds = lease.Value.Remaining,
            }));
    }

    private static (long CreateRevision, long Version) GetNextNumbers(KeyVersion? older, long revision) =>
        older is { IsLive: true } ? (older.CreateRevision, older.Version + 1) : (revision, 1);

    /// <summary>
    /// Moves to the next change, which must be the next sub-revision of the same revision, or sub-revision 0 of the next revision.
    /// </summary>
    private void Advance(long revision, long sub)
    {
        var isNext = revision == _last.Main ? _last.Sub >= 0 && sub == _last.Sub + 1 : revision == _last.Main + 1 && sub == 0;
        if (!isNext) throw file.CorruptionError($"changes are missing between the revisions {_last.Main} and {revision}");
        _last = (revision, sub);
    }

    /// <summary>Whether a tombstone holds nothing but its key and, unless its history is compacted, deletes a key that exists.</summary>
    private bool IsValidDelete(KeyValue pair, long revision, KeyVersion? older) =>
        pair is { CreateRevision: 0, Version: 0, Lease: 0, Value.IsEmpty: true } && (revision <= compacted || older is { IsLive: true });

    /// <summary>
    /// Whether a put has plausible numbers that, unless its history is compacted, follow from the key's previous version.
    /// </summary>
    private bool IsValidPut(KeyValue pair, long revision, KeyVersion? older) =>
        pair.ModRevision == revision && pair.CreateRevision > 0 && pair.CreateRevision <= revision && pair.Version is > 0 and < MaxNumber
        && (revision <= compacted || (pair.CreateRevision, pair.Version) == GetNextNumbers(older, revision));

    private KeyVersion WithoutLease(KeyVersion version)
    {
        OrphanCount++;
        var detached = version.CopyWithLease(0);
        if (version.Older is { } older) detached.LinkOlder(older);
        return detached;
    }
}
