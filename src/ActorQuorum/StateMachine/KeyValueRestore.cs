using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Rebuilds the state of a <see cref="KeyValueStore"/> from a snapshot that <see cref="KeyValueCapture"/> wrote, and validates it while
/// reading.
/// </summary>
/// <remarks>
/// A snapshot contains, in order: a header, the keys with their versions (or a list of SSTables that hold them), leases, users and roles,
/// alarms, the results remembered for deduplicating retries, and the key for tokens. Reading leaves the store untouched, and
/// <see cref="Install"/> then replaces its state in one step.
/// </remarks>
internal sealed class KeyValueRestore(KeyValueStore store, ValueImport values) : IStateRestore
{
    private StateHeader _header;
    private RestoredState? _restored;

    public void Read(ISnapshotSource source) => Read(source, StateHeader.Read(source, store.Commands.SupportedLevel), import: null);

    /// <summary>
    /// Reads the part of the snapshot that follows its header. If <paramref name="import"/> is given, the keys are written to SSTables
    /// instead of being kept in memory.
    /// </summary>
    public void Read(ISnapshotSource source, StateHeader header, IndexImport? import)
    {
        _header = header;

        // An incremental snapshot contains only the changes after revision Since, so the earlier ones must already be here.
        if (header.Since > 0 && import?.HasUpTo(header.Since.Value) != true)
            throw source.CorruptionError($"it has only the changes after revision {header.Since}");

        // The snapshot either lists existing SSTables (a manifest) or contains the keys, which are then read into memory or into new
        // SSTables.
        var files = header.HasManifest ? SSTableManifest.Read(source, header) : import is null ? null : ReadIntoFiles(source, import);
        var index = files is null ? ReadIntoMemory(source) : ToIndex(source, files);
        var auth = header.HasLeases ? AuthState.ReadFrom(source) : AuthState.Initial;
        var alarms = header.HasLeases ? AlarmSet.ReadFrom(source) : AlarmSet.None;

        // Newer formats have a flag for the deduplication tables. In older ones, the format number itself says whether they follow.
        var hasDeduplicationTables = header.Format < StateHeader.FormatWithBcrypt
            ? header.Format == StateHeader.FormatWithWrites
            : source.ReadNumber() != 0;
        var writes = hasDeduplicationTables ? DeduplicationTables.ReadFrom(source) : new();
        if (TokenKeyTrailer.IsPresent(header.Level)) auth = auth.WithTokenKey(TokenKeyTrailer.Read(source));
        values.Complete();

        // Large values that did not fit on the disk stay in memory, and are queued to be written later.
        index.Unwritten.AddRange(values.Unwritten);
        index.Journals = header.Journals;
        _restored = new(index, header.Revision, header.Compacted, auth, alarms, header.Level)
        {
            Writes = writes, AgreedIndex = files?.AgreedIndex ?? 0,
        };
    }

    public void Release() => values.Release();

    public void Install() => InstallInto(store);

    public void InstallInto(KeyValueStore target) =>
        target.ReplaceState(_restored ?? throw new InvalidOperationException("Read a snapshot before installing it."));

    /// <summary>
    /// Reads each key, which is preceded by its length plus one so that zero can end the list. The caller must read a key's versions before
    /// it requests the next key.
    /// </summary>
    private static IEnumerable<byte[]> ReadKeys(ISnapshotSource source)
    {
        for (byte[]? previous = null; source.ReadNumber() is > 0 and var lengthPlusOne;)
        {
            var key = source.ReadBytes(lengthPlusOne - 1, "a key");
            if (previous is not null && key.AsSpan().SequenceCompareTo(previous) <= 0)
                throw source.CorruptionError("its keys are not in ascending order");
            yield return previous = key;
        }
    }

    private KeyIndex ReadIntoMemory(ISnapshotSource source)
    {
        var builder = new KeyIndexBuilder(values.MinDiskBytes);
        foreach (var key in ReadKeys(source))
        {
            var known = values.FindCurrent(key);
            var newest = ReadVersions(source, known?.Key ?? key, known, import: null);
            builder.Add(newest);
        }

        CheckLiveKeyCount(source, builder.Live);
        return builder.Build(_header.Revision, _header.Compacted, _header.Gaps, ReadLeases(source, builder.CountKeysByLease()));
    }

    private SSTableManifest ReadIntoFiles(ISnapshotSource source, IndexImport import)
    {
        foreach (var key in ReadKeys(source)) ReadVersions(source, key, known: null, import);
        return import.Complete();
    }

    private KeyIndex ToIndex(ISnapshotSource source, SSTableManifest files)
    {
        // NetKeys is the number of keys that the SSTables create, minus the number that they delete.
        CheckLiveKeyCount(source, files.Runs.NetKeys);
        var history = new KeyHistory([], _header.Revision, _header.Compacted) { Start = _header.Revision, Gaps = _header.Gaps };
        return new(files.Runs, files.Sizes, files.MeasuredAt, history, LeaseTable.Restored(ReadLeases(source, files.KeysByLease), []));
    }

    private void CheckLiveKeyCount(ISnapshotSource source, int live)
    {
        if (live != _header.LiveKeyCount) throw source.CorruptionError($"{live} keys are live, but the header says {_header.LiveKeyCount}");
    }

    private List<Lease> ReadLeases(ISnapshotSource source, Dictionary<long, int> keysByLease)
    {
        List<Lease> leases = [];
        long? previous = null;
        while (_header.HasLeases && source.ReadId() is not 0 and var id)
        {
            if (id <= previous) throw source.CorruptionError("its leases are not in ascending order");
            previous = id;
            var ttlSeconds = source.ReadNumber();
            if (ttlSeconds is < LeaseTable.MinTtlSeconds or > LeaseTable.MaxTtlSeconds)
                throw source.CorruptionError($"a lease has a TTL of {ttlSeconds} seconds");
            var remaining = _header.Format >= StateHeader.FormatWithLeaseTimes ? source.ReadNumber() : 0;
            if (remaining > ttlSeconds * TimeSpan.MillisecondsPerSecond)
                throw source.CorruptionError($"a lease of {ttlSeconds} seconds has {remaining} ms left");
            leases.Add(new(id, ttlSeconds, keysByLease.GetValueOrDefault(id)) { RemainingMilliseconds = remaining });
        }

        return leases.Count(lease => lease.KeyCount > 0) == keysByLease.Count
            ? leases
            : throw source.CorruptionError("a key has a lease that does not exist");
    }

    /// <summary>
    /// Reads the versions of one key, which are stored newest first and end with revision zero, and returns the newest.
    /// <paramref name="known"/> is the key's version in the store's current state, which is reused to save memory if the key is unchanged.
    /// </summary>
    private KeyVersion ReadVersions(ISnapshotSource source, byte[] key, KeyVersion? known, IndexImport? import)
    {
        KeyVersion? newest = null, newer = null;
        for (long revision = source.ReadNumber(), next; revision > 0; revision = next)
        {
            var version = ReadVersion(source, key, revision);
            if ((newer?.ModRevision ?? _header.Revision) is var highest && revision > highest)
                throw source.CorruptionError($"a version of revision {revision} is stored after revision {highest}");
            next = source.ReadNumber();

            // The version goes to an SSTable, or is replaced by the identical object in the current state if it is the key's only version,
            // or is kept as a new object.
            if (import is not null) import.Add(version);
            else if (newer is null && next == 0 && known is not null && ValueImport.CanShare(known, version)) version = known;
            else values.Add(version);
            if (import is null) newer?.LinkOlder(version);
            newest ??= version;
            newer = version;
        }

        return newest ?? throw source.CorruptionError("a key has no version");
    }

    private KeyVersion ReadVersion(ISnapshotSource source, byte[] key, long revision)
    {
        var (createRevision, version, lease) = (source.ReadNumber(), source.ReadNumber(), _header.HasLeases ? source.ReadId() : 0);
        var length = source.ReadNumber();
        var restored = source.ReadReference(length) is { } reference
            ? KeyVersion.Restored(key, revision, createRevision, version, reference, lease)
            : KeyVersion.Restored(key, revision, createRevision, version, source.ReadBytes(length, "a value"), lease);
        var isTombstone = version == 0;
        var isCorrupt = isTombstone
            ? createRevision != 0 || lease != 0 || length > 0
            : createRevision == 0 || createRevision > revision || version > StateHeader.MaxCounter;
        if (isCorrupt)
        {
            throw source.CorruptionError(
                $"a version of revision {revision} has create revision {createRevision}, version {version} and {length} bytes");
        }

        return restored;
    }
}
