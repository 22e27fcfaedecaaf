using ActorQuorum.Actors.Values;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Lets the simulator's invariants and faults examine a node's value files and index files (SSTables) for corruption and for garbage, which
/// is the space of obsolete values that the node has not reclaimed. It reads the disk directly, bypassing the cache and the node's
/// corruption reporting, so that it does not influence the run.
/// </summary>
/// <remarks>
/// <c>View.State.View</c> is the node's current key-value store, and its <c>Index.Older</c> is the on-disk part of the key index: the
/// sorted runs of an LSM tree.
/// </remarks>
internal sealed class ValueInspector(SimulatedNode node)
{
    /// <summary>Even an empty store may keep garbage up to the size of one value file divided by this number.</summary>
    private const int FileDivisor = 16;

    private readonly HashSet<int> _corruptedFiles = [];

    /// <summary>The node's value store, or null if the node has no process or uses in-memory storage.</summary>
    public ValueStore? Store => node.Actors?.View.Values;

    /// <summary>
    /// Whether a fault has ever corrupted one of the node's files. This stays true after the repair, unlike <see cref="HasCorruption"/>.
    /// </summary>
    public bool WasCorrupted => _corruptedFiles.Count > 0;

    /// <summary>
    /// Whether injected corruption may still be unrepaired: the index is corrupt, or the current state or the snapshot has an unreadable
    /// value. A stopped node cannot be examined, so it counts as unrepaired.
    /// </summary>
    public bool HasCorruption => WasCorrupted
        && (!node.IsRunning || HasCorruptIndex || FindUnreadable() is not null || FindUnreadable(node.Snapshot) is not null);

    /// <summary>
    /// The key versions in the node's current state whose values are stored in files. Empty if the index is corrupt, because they cannot be
    /// listed then.
    /// </summary>
    public IEnumerable<KeyVersion> VersionsInFiles => HasCorruptIndex
        ? []
        : View.Keys.Versions().Where(version => version.Reference is not null);

    /// <summary>Whether a fault has corrupted an index file that the node's current state uses.</summary>
    public bool HasCorruptIndex => View.Index.Older.Files.Any(IsCorrupt);

    private KeyValueView View => node.Actors!.View.State.View;

    private IEnumerable<KeyVersion> Unreadable => VersionsInFiles.Where(version => !IsReadable(Store!, version.Reference!.Value));

    public void RecordCorruption(string path) => _corruptedFiles.Add(ValueFiles.ParseNumber(Path.GetFileName(path))!.Value);

    /// <summary>Whether a fault has corrupted the file of this location, which combines a file number and an offset.</summary>
    public bool WasCorruptedAt(long location) => _corruptedFiles.Contains(ValueFiles.GetNumber(location));

    /// <summary>Opens the value files a second time. The caller must dispose the store.</summary>
    public ValueStore Open() => new(node.Disk, node.ValueDirectory, new());

    /// <summary>
    /// Returns the location of a value that the snapshot refers to but that cannot be read, or null. If there are several, it prefers a
    /// location that no fault has corrupted, because that indicates a bug.
    /// </summary>
    public long? FindUnreadable(SnapshotFile? snapshot)
    {
        if (snapshot?.References is not { } references) return null;
        using var values = Open();
        using var file = new SnapshotReader(node.Disk.OpenRead(snapshot.Path), snapshot.Path, withHash: false);
        var reader = new ReferenceReader(file, values);
        var found = (long?)null;
        if ((references.Keys as SSTableManifest)?.Runs.Files.FirstOrDefault(IsCorrupt) is { } index)
            return ValueFiles.ToLocation(index.File.Number, 0);
        foreach (var reference in ReadReferences(reader, references))
        {
            if (reference is not { } value) continue;

            // A repaired value has moved, so look up its new location.
            value = value with { Location = values.Files.Repaired.Resolve(value.Location) };
            if (values.Files.Open(value.Location, value.Length) && IsReadable(values, value)) continue;
            if (!WasCorruptedAt(value.Location)) return value.Location;
            found = value.Location;
        }

        return found;
    }

    /// <summary>
    /// Checks the files of a running node after the faults have ended. Describes any remaining corruption, excess of LSM layers or excess
    /// of garbage, or returns null if there is none.
    /// </summary>
    public string? FindProblem()
    {
        if (Store is not { } store) return null;
        if (HasCorruptIndex) return $"{node.Name} has a damaged index file";
        if (FindUnreadable() is { } location) return $"{node.Name} cannot read the value in {store.Files.Describe(location)}";

        // Any value that is still unreadable was compacted and is kept only for a slow watch. The node cannot repair such a value, so its
        // file does not count as garbage. Assumption: a disk keeps what it has flushed.
        var exemptPaths = Unreadable.Select(version => store.Files.GetPath(ValueFiles.GetNumber(version.Reference!.Value.Location)))
            .ToHashSet();

        // The on-disk layers (sorted runs) of the key index.
        var runs = View.Index.Older;
        if (runs.All.Length > MergePlanner.MaxLayers) return $"{node.Name} has {runs.All.Length} layers in its index";
        exemptPaths.UnionWith(runs.Files.Select(run => store.Files.GetPath(run.File.Number)));
        var sizeBytes = node.Disk.FilesUnder(node.ValueDirectory).Where(file => !exemptPaths.Contains(file.Path)).Sum(file => file.Length);
        var usedBytes = runs.IsEmpty
            ? VersionsInFiles.Sum(version => version.ValueLength)
            : View.Keys.Sizes.DiskBytes;

        // Reclaiming garbage rewrites the index, or the snapshot if there are no index files. The node does that only when the garbage is
        // worth the cost, so a larger index permits more garbage.
        var indexBytes = runs.IsEmpty ? node.Snapshot?.SizeBytes ?? 0 : runs.UsedBytes;

        // The files may hold the live values, as much garbage again, and further garbage of a fraction of the index and a fraction of one
        // file.
        return sizeBytes > (2 * usedBytes) + (indexBytes / ValueReclaimer.GarbageDivisor) + (store.Options.FileBytes / FileDivisor)
            ? $"{node.Name} has {sizeBytes} bytes of value files for {usedBytes} bytes of values"
            : null;
    }

    private static bool IsReadable(ValueStore store, ValueReference value) =>
        store.Files.Read(value.Location, value.Crc, new byte[value.Length]) is null;

    /// <summary>
    /// Lists the value references of a snapshot: first those in its SSTables, if it has any, and then those in the snapshot file. Data that
    /// is stored inline gives null.
    /// </summary>
    private static IEnumerable<ValueReference?> ReadReferences(ReferenceReader reader, SnapshotReferences references)
    {
        if (references.Keys is not null)
        {
            var list = SSTableManifest.Read(reader, StateHeader.Read(reader));
            foreach (var version in list.Runs.Versions().Where(new ReadableVersions(list.Header.Watermark).Accept))
                yield return version.Reference;
        }

        while (reader.References.StateBytes < references.StateBytes)
        {
            reader.ReadRun(out var reference);
            yield return reference;
        }
    }

    private bool IsCorrupt(SSTable run) => _corruptedFiles.Contains(run.File.Number) && ReadChecksum(run) != run.Metadata.Crc;

    private uint ReadChecksum(SSTable run)
    {
        var path = run.Store.Files.GetPath(run.File.Number, isIndex: true);
        if (node.Disk.FilesUnder(node.ValueDirectory).All(file => file.Path != path)) return 0;
        return Crc32C.Append(0, node.Disk.Bytes(path));
    }

    /// <summary>Returns the location of a value that the current state needs but cannot read, or null.</summary>
    private long? FindUnreadable() => Unreadable.FirstOrDefault(IsInUse)?.Reference!.Value.Location;

    /// <summary>
    /// Whether MVCC compaction has kept a version: it is newer than the compaction revision (the watermark), or was the key's current
    /// version at that revision.
    /// </summary>
    private bool IsInUse(KeyVersion version)
    {
        var compacted = View.Watermark.For(version.Key);
        return version.ModRevision > compacted || version.IsSame(View.Keys.FindLive(version.Key, compacted));
    }
}
