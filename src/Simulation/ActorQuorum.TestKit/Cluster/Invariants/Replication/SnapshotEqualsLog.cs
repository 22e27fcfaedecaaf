using ActorQuorum.Core.Raft.Log;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Replication;

/// <summary>Simulator invariant (Raft §7): a snapshot is equivalent to the log that it replaces.</summary>
/// <remarks>
/// Every new snapshot is read back and compared with a model store that is built by replaying the committed entries. The snapshot's
/// configuration, including any outgoing voters, must also match the log. A snapshot that refers to value files instead of containing the
/// values is checked both as stored and in the self-contained form that is sent to followers. It is checked again after each restart,
/// because all its values must survive a crash.
/// </remarks>
internal sealed class SnapshotEqualsLog(CommittedIsDurable committed, CoverageCounts coverage) : ClusterInvariant
{
    private readonly SortedDictionary<int, SnapshotFile> _seen = [];
    private readonly Dictionary<int, int> _skipped = [];
    private readonly SortedDictionary<long, ExpectedState> _expected = [];
    private readonly SortedDictionary<string, ProcessorHandler> _processors = new(StringComparer.Ordinal);

    /// <summary>
    /// The last index that this cluster inherited from another cluster, if it was created by a restore or from a single node's data. A
    /// snapshot up to this index contains a single-node configuration that is not in the log, so its metadata is not checked.
    /// </summary>
    private readonly long _inheritedIndex = committed.Entries.Count;

    private KeyValueStore _model = new();
    private SnapshotMetadata _metadata = SnapshotMetadata.None;

    /// <summary>
    /// Limits the cost of the check in stress runs, which take hundreds of large snapshots. When a node's store is N times this size, N
    /// snapshots are skipped between checks. The snapshot from which a node starts is always checked.
    /// </summary>
    public long SampleBytes { get; set; } = long.MaxValue;

    /// <summary>Whether the cluster was restored from a backup, which passes on the whole state except for the key for tokens.</summary>
    public bool IsRestored { get; set; }

    public void CheckNewSnapshot(SimulatedNode node)
    {
        if (node.Snapshot is not { } snapshot) return;
        var seen = _seen.GetValueOrDefault(node.Number);
        if (seen?.Path == snapshot.Path && seen.References == snapshot.References) return;
        _seen[node.Number] = snapshot;
        if (seen?.Path != snapshot.Path) coverage.Snapshots++;
        var skipped = _skipped.GetValueOrDefault(node.Number, int.MaxValue);
        var isSkipped = skipped < node.Actors!.View.State.StoreBytes / SampleBytes;
        _skipped[node.Number] = isSkipped ? skipped + 1 : 0;
        if (!isSkipped) Check(node, snapshot);
    }

    public override void Crashed(SimulatedNode node) => _skipped.Remove(node.Number);

    public override void Changed(SimulatedNode node, CoreView before)
    {
        // If the log now starts after its previous end, a snapshot from the leader has replaced it. Right after a restart, the
        // snapshot may be an old one, so it is not counted.
        if (before != default && node.Core.Log.BaseIndex > before.LastIndex) coverage.Installs++;
    }

    public override void Wiped(SimulatedNode node) => _seen.Remove(node.Number);

    /// <summary>
    /// Replays the committed entries up to an index with the node's processors, and returns a hash of the resulting state.
    /// </summary>
    public string DigestAt(SimulatedNode node, long index)
    {
        AddProcessors(node.Builder);
        return ExpectedAt(index).Digest;
    }

    private void Check(SimulatedNode node, SnapshotFile snapshot)
    {
        var metadata = snapshot.Header.Metadata;
        Require(
            metadata.Index <= committed.Entries.Count,
            $"{node.Name} has a snapshot up to entry {metadata.Index}, but the last committed entry is {committed.Entries.Count}");
        var term = committed.Entries[(int)metadata.Index - 1].Entry.Term;
        Require(
            metadata.Term == term,
            $"{node.Name} has a snapshot up to entry {metadata.Index} of term {metadata.Term}, but the committed term is {term}");
        AddProcessors(node.Builder);
        var expected = ExpectedAt(metadata.Index);

        // A node whose state has diverged takes a snapshot of that state before it asks for a replacement, so this snapshot cannot match
        // the log. Compare it anyway if the only corrupt key is MemoryCorruption.Key, because ReadDigest undoes that bit flip.
        // Assumption: memory keeps what was written to it.
        var hasIrreversibleCorruption = node.Actors!.View is { HasDivergedState: true, NeedsReplacementState: false }
            && node.CorruptedKeys.Any(key => key != MemoryCorruption.Key);
        foreach (var digest in hasIrreversibleCorruption ? [] : ReadDigests(node, snapshot))
        {
            Require(
                digest == expected.Digest,
                $"{node.Name} has a snapshot up to entry {metadata.Index} with the state {digest}, but the log gives {expected.Digest}");
        }

        if (metadata.Index <= _inheritedIndex) return;
        var actual = Convert.ToHexString(metadata.Encode());
        Require(
            actual == expected.Metadata,
            $"{node.Name} has a snapshot up to entry {metadata.Index} with metadata {actual}, but the log gives {expected.Metadata}");
    }

    /// <summary>Returns a hash of the snapshot's state for each form in which the snapshot can be read.</summary>
    private string[] ReadDigests(SimulatedNode node, SnapshotFile snapshot)
    {
        if (snapshot.References is null) return [ReadDigest(snapshot.Path, node.Disk.OpenRead(snapshot.Path), values: null)];
        coverage.Values.SnapshotsWithReferences++;
        if (snapshot.References.Keys is not null) coverage.Values.FileLists++;
        using var values = node.Values.Open();
        if (node.Values.FindUnreadable(snapshot) is not { } location)
        {
            var stored = ReadDigest(snapshot.Path, node.Disk.OpenRead(snapshot.Path), values);
            var expanded = new ExpandedSnapshot(node.Disk.OpenRead(snapshot.Path), snapshot, values);
            return [stored, ReadDigest(snapshot.Path, expanded, values: null)];
        }

        if (node.Values.WasCorruptedAt(location)) return ReadDigestsOfCorrupt(node, snapshot, values);
        throw new GuaranteeViolationException(
            "SnapshotKeepsItsValues", $"{snapshot.Path} of {node.Name} refers to a lost value in {values.Files.Describe(location)}");
    }

    /// <summary>
    /// Reads a snapshot that refers to a corrupt value, as a transfer or a backup would. The read may fail, but it must never return wrong
    /// bytes.
    /// </summary>
    private static string[] ReadDigestsOfCorrupt(SimulatedNode node, SnapshotFile snapshot, ValueStore values)
    {
        // Skip a snapshot whose keys are in index files (SSTables). Assumption: a disk keeps what it has flushed.
        if (snapshot.References!.Keys is not null) return [];
        using var expanded = new ExpandedSnapshot(node.Disk.OpenRead(snapshot.Path), snapshot, values);
        try
        {
            return [ReadDigest(snapshot.Path, expanded, values: null)];
        }
        catch (ValueUnavailableException)
        {
            return [];
        }
    }

    /// <summary>Loads a snapshot or a backup into a new store, and returns the digest of its content.</summary>
    public static string ReadDigest(string path, IFile file, ValueStore? values)
    {
        var restored = new KeyValueStore();
        using var reader = new SnapshotReader(file, path, withHash: true);
        var restore = restored.BeginRestore();
        SnapshotFile.ReadState(reader, restore, values, []);
        restore.Install();

        // Undo any bit flip that a fault has made in the node's memory, because the log does not contain it.
        MemoryCorruption.Repair(restored);
        return ContentDigest.Compute(restored.View);
    }

    /// <summary>
    /// Adds a node's processors (user command handlers) to the model, which needs them to replay the log. That is enough for this node's
    /// snapshot, because the node has every processor that the entries in it use.
    /// </summary>
    private void AddProcessors(QuorumBuilder builder)
    {
        var hasAdded = false;
        foreach (var (name, handler) in builder.Processors) hasAdded |= _processors.TryAdd(name, handler);
        if (hasAdded) ResetModel();
    }

    private void ResetModel()
    {
        _model = new(processors: new(_processors));
        _metadata = SnapshotMetadata.None;
    }

    private ExpectedState ExpectedAt(long index)
    {
        if (_expected.TryGetValue(index, out var known)) return known;

        // Nodes take snapshots at similar indexes, so the model rarely has to start over.
        if (index < _metadata.Index) ResetModel();
        while (_metadata.Index < index)
        {
            var (entry, _) = committed.Entries[(int)_metadata.Index];
            if (entry.Kind == EntryKind.Command) _model.Apply(entry.Index, entry.Payload);
            if (entry.Kind == EntryKind.FeatureLevel) _model.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
            if (IsRestored && entry.Index == _inheritedIndex) SnapshotRestore.BeginNewCluster(_model, entry.Index);
            _metadata = _metadata.After([entry]);
        }

        return _expected[index] = new(ContentDigest.Compute(_model.View), Convert.ToHexString(_metadata.Encode()));
    }

    private readonly record struct ExpectedState(string Digest, string Metadata);
}
