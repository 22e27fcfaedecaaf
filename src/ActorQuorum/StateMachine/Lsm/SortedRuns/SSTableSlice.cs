using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// The key range of an SSTable that a <see cref="SortedRun"/> uses, which is usually the whole file. Files are immutable, so a merge (LSM
/// compaction) narrows the slice to exclude what it has rewritten, and a repair excludes what it has replaced. The read methods follow the
/// contract of <see cref="IVersionLayer"/>.
/// </summary>
internal sealed class SSTableSlice
{
    /// <summary>
    /// A merge can cut a file between two versions of one key. The slice then excludes its first key's versions above this revision.
    /// </summary>
    private readonly long _fromRevision;

    /// <summary>The net number of keys (created minus deleted) in the part of the file that lies before the slice.</summary>
    private readonly int _netBefore;

    private readonly bool _isWhole;

    public SSTableSlice(SSTable file)
        : this(file, file.Metadata.GetRange(), IVersionLayer.Newest, netBefore: 0, file.Metadata.NetKeys) => _isWhole = true;

    private SSTableSlice(SSTable file, KeyRange range, long fromRevision, int netBefore, int netKeys)
    {
        File = file;
        Range = range;
        NetKeys = netKeys;
        _fromRevision = fromRevision;
        _netBefore = netBefore;
    }

    public SSTable File { get; }

    public KeyRange Range { get; }

    /// <summary>The number of keys that the slice creates, minus the number that it deletes from older layers.</summary>
    public int NetKeys { get; }

    public bool IsWhole => _isWhole;

    private CutPoint Start => new(Range.From, _fromRevision);

    /// <summary>Reads what <see cref="WriteTo"/> has written.</summary>
    public static SSTableSlice Read(ISnapshotSource source, SSTable file) => source.ReadNumber() == 0
        ? new(file)
        : new(file, source.ReadRange(), source.ReadNumber(), (int)source.ReadId(), (int)source.ReadId());

    public void WriteTo(ISnapshotSink sink)
    {
        sink.WriteNumber(_isWhole ? 0 : 1);
        if (_isWhole) return;
        sink.WriteRange(Range);
        sink.WriteNumber(_fromRevision);
        sink.WriteId(_netBefore);
        sink.WriteId(NetKeys);
    }

    /// <summary>Returns the part after a position, or null if that part has no versions.</summary>
    public SSTableSlice? After(CutPoint cut)
    {
        if (!cut.IsAfter(Range.From, _fromRevision)) return this;
        if (!Versions(cut.Key, cut.Revision).Any()) return null;
        var netBefore = File.CountBelow(cut.Key);

        // If the cut is between two versions of a key, the new slice must count that key according to its newest remaining version.
        if (cut.IsWithinKey) netBefore = File.CountBelow(KeyRange.After(cut.Key)) - CountHead(FindHeadAfter(cut));
        return new(File, Range with { From = cut.Key }, cut.Revision, netBefore, _netBefore + NetKeys - netBefore);
    }

    /// <summary>Returns the part below a key, or null if the slice begins there or later.</summary>
    public SSTableSlice? Before(byte[] key)
    {
        if (Range.EndsBefore(key)) return this;
        var range = Range with { To = key };
        return range.IsEmpty ? null : new(File, range, _fromRevision, _netBefore, CountBelow(key));
    }

    public KeyVersion? FindHead(ReadOnlySpan<byte> key)
    {
        if (!Range.Contains(key)) return null;
        return IsCutKey(key) ? FindHeadAfter(Start) : File.FindHead(key);
    }

    public KeyVersion? Find(ReadOnlySpan<byte> key, long revision) =>
        Range.Contains(key) ? File.Find(key, IsCutKey(key) ? Math.Min(revision, _fromRevision) : revision) : null;

    public int CountBelow(ReadOnlySpan<byte> key)
    {
        if (key.SequenceCompareTo(Range.From) <= 0) return 0;
        return Range.EndsBefore(key) ? NetKeys : File.CountBelow(key) - _netBefore;
    }

    public IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from)
    {
        if (Range.EndsBefore(from.Span)) return [];
        if (_isWhole) return File.Heads(from);
        if (Range.StartsAfter(from.Span)) from = Range.From;
        return TakeRange(IsCutKey(from.Span) ? ListHeadsOfCutKey() : File.Heads(from));
    }

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision)
    {
        if (Range.EndsBefore(from.Span)) return [];
        if (_isWhole) return File.Versions(from, revision);
        return TakeRange(Start.IsAfter(from.Span, revision) ? File.Versions(Range.From, _fromRevision) : File.Versions(from, revision));
    }

    public IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys) => _isWhole
        ? File.Changes(fromRevision, keys)
        : File.Changes(fromRevision, Range.Intersect(keys))
            .Where(change => !Start.IsAfter(change.Key, change.Revision) && !Range.EndsBefore(change.Key));

    /// <summary>The file's precomputed sums cover all its keys, so a partial slice must add up its own changes.</summary>
    public StoredBytes MeasureHistory(long afterRevision)
    {
        var ofFile = File.MeasureHistory(afterRevision);
        if (_isWhole || ofFile == default) return ofFile;
        return Changes(afterRevision + 1, Range).Aggregate(default(StoredBytes), static (sum, change) => sum + change.History);
    }

    public IEnumerable<byte[]> LeaseKeys(long lease, byte[] from)
    {
        if (!File.HasLeases || Range.EndsBefore(from)) return [];
        return File.LeaseKeys(lease, Range.StartsAfter(from) ? Range.From : from).TakeWhile(key => !Range.EndsBefore(key));
    }

    /// <summary>
    /// Returns what a key's newest version (its head) adds to the net number of keys: 1 if it creates the key, and -1 if it deletes it from
    /// older layers.
    /// </summary>
    private static int CountHead(KeyVersion? head) => head is null ? 0 : (head.IsLive ? 1 : 0) - (head.ShadowsLive ? 1 : 0);

    /// <summary>Whether this is the slice's first key and the slice excludes its newer versions.</summary>
    private bool IsCutKey(ReadOnlySpan<byte> key) => _fromRevision != IVersionLayer.Newest && key.SequenceEqual(Range.From);

    /// <summary>
    /// Returns the newest remaining version of a key whose newer versions are excluded. Returns null if there is none, or if it is a
    /// tombstone that hides nothing in older layers.
    /// </summary>
    private KeyVersion? FindHeadAfter(CutPoint cut) => File.Find(cut.Key, cut.Revision) is { IsHead: true } head ? head : null;

    private IEnumerable<KeyVersion> ListHeadsOfCutKey()
    {
        if (FindHeadAfter(Start) is { } first) yield return first;
        foreach (var head in File.Heads(KeyRange.After(Range.From))) yield return head;
    }

    private IEnumerable<KeyVersion> TakeRange(IEnumerable<KeyVersion> versions) =>
        versions.TakeWhile(version => !Range.EndsBefore(version.Key));
}
