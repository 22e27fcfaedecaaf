using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;

namespace ActorQuorum.TestKit.Cluster.Invariants.Clients;

/// <summary>A change that a watch must deliver. <c>Value</c> is null for a deletion, and <c>Previous</c> for a new key.</summary>
internal sealed record CommittedChange(long Revision, string Key, string? Value, string? Previous);

/// <summary>
/// The test oracle for watches in a simulation: the list of changes that they must deliver. It replays the committed entries on a separate
/// store and compares the contents before and after each one, which keeps it independent of the revision history that watches read.
/// </summary>
internal sealed class CommittedChanges(CommittedIsDurable committed, AppliedOnce writes, ProcessorSet processors)
{
    /// <summary>
    /// Longer keys are skipped, because no simulated watcher covers one and comparing them after each entry would be slow.
    /// </summary>
    private const int MaxWatchedKeyBytes = 64 << 10;

    /// <summary>All keys, in etcd's notation.</summary>
    private static readonly KeyInterval s_all = new(new byte[] { 0 }, new byte[] { 0 });
    private readonly KeyValueStore _store = new(processors: processors);
    private readonly List<CommittedChange> _all = [];
    private SortedDictionary<string, (long Revision, string Value)> _content = new(StringComparer.Ordinal);
    private int _applied;

    /// <summary>All changes so far, ordered by revision and then by key.</summary>
    public IReadOnlyList<CommittedChange> All
    {
        get
        {
            for (; _applied < committed.Entries.Count; _applied++) Apply(committed.Entries[_applied].Entry);
            return _all;
        }
    }

    private void Apply(Entry entry)
    {
        var before = _store.Revision;
        if (entry.Kind == EntryKind.Command)
            writes.Applied(entry, _store.Apply(entry.Index, entry.Payload), _store.Revision != before);
        if (entry.Kind == EntryKind.FeatureLevel) _store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
        if (_store.Revision == before) return;

        // An entry that contains several commands creates one revision for each, so record the intermediate revisions too.
        if (PutBatch.Is(entry.Payload.Span) || OutcomeParts.Is(entry.Payload.Span))
            for (var revision = before + 1; revision < _store.Revision; revision++)
                RecordDifferences(revision, _store.View.Keys.Scan(s_all, revision));
        RecordDifferences(_store.Revision, _store.View.Keys.Scan(s_all));
    }

    private void RecordDifferences(long revision, LiveKeys keys)
    {
        var content = new SortedDictionary<string, (long, string)>(StringComparer.Ordinal);

        // The keys of the Akka.Persistence journal are skipped, because no simulated watcher covers them.
        foreach (var keyEntry in keys)
            if (!CompactionWatermark.IsJournal(keyEntry.Key) && keyEntry.Key.Length <= MaxWatchedKeyBytes)
                content.Add(ToText(keyEntry.Key), (keyEntry.ModRevision, ToText(keyEntry.Value.Span)));
        foreach (var key in _content.Keys.Union(content.Keys).Order(StringComparer.Ordinal))
        {
            var old = _content.GetValueOrDefault(key);
            var now = content.GetValueOrDefault(key);
            if (old != now) _all.Add(new(revision, key, now.Item2, old.Value));
        }

        _content = content;
    }

    private static string ToText(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes);
}
