using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Writes;

namespace ActorQuorum.StateMachine;

/// <summary>Restores a store from a snapshot that <see cref="KeyValueCapture"/> wrote, and checks that the data is consistent.</summary>
internal sealed class KeyValueRestore(KeyValueStore store, ValueImport values) : IStateRestore
{
    /// <summary>The highest state format that this release reads. It also reads every lower format, down to 1.</summary>
    public const byte NewestFormat = KeyValueCapture.FormatWithBcrypt;

    /// <summary>The first format with leases, users and alarms.</summary>
    private const byte FormatWithLeases = 2;

    private readonly List<KeyVersion> _versions = [];
    private readonly Dictionary<long, List<byte[]>> _keysByLease = [];
    private KeyIndex? _index;
    private AuthState _auth = AuthState.Initial;
    private AlarmSet _alarms = AlarmSet.None;
    private PastWrites _writes = new();
    private bool _hasLeases;
    private int _level;
    private long _revision;
    private long _compacted;

    public readonly record struct Head(byte Format, int Level, long Revision, long Compacted, long Live);

    public static Head ReadHead(ISnapshotSource source, int supportedLevel = FeatureLevel.Current)
    {
        Span<byte> format = stackalloc byte[1];
        source.Read(format);
        if (format[0] == 0) throw source.Damaged("the state has format 0, which does not exist");
        if (format[0] > NewestFormat)
        {
            throw source.Newer($"the state has format {format[0]}, but this release only reads formats 1 to {NewestFormat}");
        }

        var level = format[0] > KeyValueCapture.FormatWithoutLevel ? source.ReadNumber() : FeatureLevel.Initial;
        if (level < FeatureLevel.Initial) throw source.Damaged($"the state has feature level {level}, which does not exist");
        if (level > supportedLevel)
            throw source.Newer($"the state has feature level {level}, but this release supports only level {supportedLevel}");
        if ((level == FeatureLevel.Initial && format[0] >= KeyValueCapture.FormatWithGaps)
            || (level < FeatureLevel.LeaseTimes && format[0] >= KeyValueCapture.FormatWithLeaseTimes)
            || (level < FeatureLevel.WriteSessions && format[0] >= KeyValueCapture.FormatWithWrites))
            throw source.Damaged($"the state has format {format[0]}, which feature level {level} does not have");
        var head = new Head(format[0], (int)level, source.ReadNumber(), source.ReadNumber() + CompactedRevision.None, source.ReadNumber());
        return head.Revision >= 1 && head.Compacted <= head.Revision && head.Live <= int.MaxValue
            ? head
            : throw source.Damaged($"revision {head.Revision}, compacted {head.Compacted} and {head.Live} keys are inconsistent");
    }

    public void Read(ISnapshotSource source)
    {
        var head = ReadHead(source, store.Commands.SupportedLevel);
        (_level, _revision, _compacted, _hasLeases) = (head.Level, head.Revision, head.Compacted, head.Format >= FormatWithLeases);
        var gaps = head.Format >= KeyValueCapture.FormatWithGaps ? RevisionGaps.ReadFrom(source, _revision, _compacted) : RevisionGaps.None;
        var builder = new KeyIndexBuilder(values.MinDiskBytes);
        byte[]? previous = null;
        while (source.ReadNumber() is > 0 and var lengthPlusOne)
        {
            var key = source.ReadBytes(lengthPlusOne - 1, "a key");
            if (previous is not null && key.AsSpan().SequenceCompareTo(previous) <= 0)
            {
                throw source.Damaged("its keys are not in ascending order");
            }

            var known = values.FindCurrent(key);
            var newest = ReadVersions(source, key = known?.Key ?? key, known);
            builder.Add(previous = key, newest);
            if (newest.Lease == 0) continue;
            if (!_keysByLease.TryGetValue(newest.Lease, out var keys)) _keysByLease[newest.Lease] = keys = [];
            keys.Add(key);
        }

        if (builder.Live != head.Live)
        {
            throw source.Damaged($"{builder.Live} keys are live, but the header says {head.Live}");
        }

        var leases = _hasLeases ? ReadLeases(source, head.Format) : LeaseTable.Restored([]);
        if (_hasLeases)
        {
            _auth = AuthState.ReadFrom(source);
            _alarms = AlarmSet.ReadFrom(source);
        }

        var hasWrites = head.Format < KeyValueCapture.FormatWithBcrypt
            ? head.Format == KeyValueCapture.FormatWithWrites
            : source.ReadNumber() != 0;
        if (hasWrites) _writes = PastWrites.ReadFrom(source);
        var history = new KeyHistory(SortVersionsByRevision(), _revision, _compacted) { Gaps = gaps };
        _index = new KeyIndex(builder.Build(), builder.Live, builder.Sizes, history, leases);
        values.Complete();
        _index.Unwritten.AddRange(values.Unwritten);
    }

    public void Release() => values.Release();

    public void Install() => store.ReplaceState(
        _index ?? throw new InvalidOperationException("Read a snapshot before installing it."),
        _revision, _compacted, _auth, _alarms, _level, _writes);

    private LeaseTable ReadLeases(ISnapshotSource source, byte format)
    {
        List<(long, long, long, IEnumerable<byte[]>)> leases = [];
        long? previous = null;
        while (source.ReadId() is not 0 and var id)
        {
            if (id <= previous) throw source.Damaged("its leases are not in ascending order");
            previous = id;
            var ttlSeconds = source.ReadNumber();
            if (ttlSeconds is < LeaseTable.MinTtlSeconds or > LeaseTable.MaxTtlSeconds)
                throw source.Damaged($"a lease has a time to live of {ttlSeconds} seconds");
            var remaining = format >= KeyValueCapture.FormatWithLeaseTimes ? source.ReadNumber() : 0;
            if (remaining > ttlSeconds * TimeSpan.MillisecondsPerSecond)
                throw source.Damaged($"a lease of {ttlSeconds} seconds has {remaining} ms left");
            leases.Add((id, ttlSeconds, remaining, _keysByLease.Remove(id, out var keys) ? keys : []));
        }

        return _keysByLease.Count == 0 ? LeaseTable.Restored(leases) : throw source.Damaged("a key has a lease that does not exist");
    }

    private KeyVersion ReadVersions(ISnapshotSource source, byte[] key, KeyVersion? known)
    {
        KeyVersion? newest = null, newer = null;
        for (long revision = source.ReadNumber(), next; revision > 0; revision = next)
        {
            var version = ReadVersion(source, key, revision);
            if (revision > (newer?.ModRevision ?? _revision))
            {
                throw source.Damaged($"a version of revision {revision} is stored after revision {newer?.ModRevision ?? _revision}");
            }

            next = source.ReadNumber();
            if (newer is null && next == 0 && known is not null && ValueImport.CanShare(known, version)) version = known;
            else values.Add(version);
            newer?.LinkOlder(version);

            // Versions below the compacted revision stay out of the history, because they have no predecessors left to compact.
            // If a key has several versions in one revision, only the newest counts.
            if (revision >= _compacted && revision != newer?.ModRevision)
            {
                _versions.Add(version);
            }

            newest ??= version;
            newer = version;
        }

        return newest ?? throw source.Damaged("a key has no version");
    }

    private KeyVersion ReadVersion(ISnapshotSource source, byte[] key, long revision)
    {
        var (createRevision, version, lease) = (source.ReadNumber(), source.ReadNumber(), _hasLeases ? source.ReadId() : 0);
        var length = source.ReadNumber();
        var restored = source.ReadReference(length) is { } reference
            ? KeyVersion.Restored(key, revision, createRevision, version, reference, lease)
            : KeyVersion.Restored(key, revision, createRevision, version, source.ReadBytes(length, "a value"), lease);
        var isTombstone = version == 0;
        if (isTombstone ? createRevision != 0 || lease != 0 || length > 0 : createRevision == 0 || createRevision > revision)
        {
            throw source.Damaged(
                $"a version of revision {revision} has create revision {createRevision}, version {version} and {length} bytes");
        }

        return restored;
    }

    private IEnumerable<KeyVersion> SortVersionsByRevision()
    {
        foreach (var position in RevisionSort.Sort(_versions)) yield return _versions[position];
        _versions.Clear();
        _versions.TrimExcess();
    }
}
