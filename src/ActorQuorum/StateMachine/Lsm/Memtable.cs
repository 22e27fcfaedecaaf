using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm;

/// <summary>
/// Presents a memtable (the in-memory B+tree of a <see cref="KeyIndexRoot"/>) as a layer of the LSM tree, so that reads and merges can
/// treat it like a run of SSTables.
/// </summary>
/// <param name="root">The root whose tree this layer reads.</param>
/// <param name="pending">The sorted changes that are in the tree, but not in its history. They belong to the next revision.</param>
internal sealed class Memtable(KeyIndexRoot root, IReadOnlyList<KeyVersion>? pending = null) : IVersionLayer
{
    // Drop the older layers, because otherwise each memtable would keep all earlier ones in memory.
    private readonly KeyIndexRoot _root = root with { Older = LayerStack.Empty };

    public KeyHistory History => _root.History;

    public long LastRevision => pending is [var first, ..] ? first.ModRevision : _root.Revision;

    /// <summary>The number of keys that this layer creates, minus the number that it deletes from older layers.</summary>
    public int NetKeys => _root.Node.Counts.Net;

    public StoredBytes Bytes => _root.TreeBytes;

    /// <summary>
    /// Returns the key's head, or null. A head is a key's newest version in this layer, unless that is a tombstone which hides nothing in
    /// older layers.
    /// </summary>
    public KeyVersion? FindHead(ReadOnlySpan<byte> key) => Find(key, IVersionLayer.Newest) is { IsHead: true } newest ? newest : null;

    public KeyVersion? Find(ReadOnlySpan<byte> key, long revision) => _root.GetVisible(_root.Node.Find(key))?.At(revision);

    public int CountBelow(ReadOnlySpan<byte> key) => _root.Node.CountBelow(key);

    public IEnumerable<KeyVersion> Heads(ReadOnlyMemory<byte> from) => List(from, onlyHeads: true);

    public IEnumerable<KeyVersion> Versions(ReadOnlyMemory<byte> from, long revision)
    {
        foreach (var newest in List(from, onlyHeads: false))
        {
            var first = newest.ModRevision > revision && from.Span.SequenceEqual(newest.Key) ? newest.At(revision) : newest;
            for (var version = first; version is not null; version = version.Older) yield return version;
        }
    }

    /// <summary>Like <see cref="Versions"/>, but omits each key's versions that compaction has made unreadable.</summary>
    public IEnumerable<KeyVersion> KeptVersions(CompactionWatermark watermark)
    {
        foreach (var newest in List(default, onlyHeads: false))
        {
            var compacted = watermark.For(newest.Key);
            for (var version = newest; version is not null; version = version.Older)
            {
                yield return version;
                if (version.ModRevision <= compacted) break;
            }
        }
    }

    public IEnumerable<KeyChange> Changes(long fromRevision, KeyRange keys) => ListChanges(fromRevision, skipsJournals: false);

    /// <summary>
    /// Returns the size of the old versions and tombstones that the changes after a revision created. Keys of Akka.Persistence journals are
    /// excluded, because they are compacted separately.
    /// </summary>
    public StoredBytes MeasureHistory(long afterRevision) =>
        ListChanges(afterRevision + 1, skipsJournals: true).Aggregate(default(StoredBytes), static (sum, change) => sum + change.History);

    public IEnumerable<byte[]> LeaseKeys(long lease, byte[] from) => _root.Leases.ListRecent(lease, from);

    private IEnumerable<KeyVersion> List(ReadOnlyMemory<byte> from, bool onlyHeads) =>
        _root.Node.List(from, onlyHeads).Select(newest => _root.GetVisible(newest));

    private IEnumerable<KeyChange> ListChanges(long fromRevision, bool skipsJournals)
    {
        var reader = History.ReadFrom(fromRevision);
        while (reader.MoveNext() && reader.Current.ModRevision <= _root.Revision)
        {
            if (skipsJournals && CompactionWatermark.IsJournal(reader.Current.Key)) reader.SkipJournals();
            else yield return ToChange(reader.Current);
        }

        if (pending is null || LastRevision < fromRevision) yield break;
        foreach (var version in pending) yield return ToChange(version);
    }

    /// <summary>
    /// Describes what one revision did to a key. A transaction can write a key several times, and the history lists only the last of those
    /// versions, so this method follows the links to the earlier ones and adds up their sizes.
    /// </summary>
    private KeyChange ToChange(KeyVersion last)
    {
        var first = last;
        var history = _root.Sizes.MeasureHistory(last, last.Replaced);
        while (first.Older is { } older && older.ModRevision == last.ModRevision)
        {
            first = older;
            history += _root.Sizes.MeasureHistory(first, first.Replaced);
        }

        return new(last.ModRevision, last.Key, (last.IsLive ? 1 : 0) - (first.Replaced.IsLive ? 1 : 0), history);
    }
}
