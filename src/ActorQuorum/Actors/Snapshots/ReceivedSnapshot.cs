using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Converts a fully received snapshot into this node's own files, for <see cref="SnapshotReceiver"/>.</summary>
/// <remarks>
/// <list type="number">
/// <item><see cref="Prepare"/> verifies the transfer on the disk thread, moves its large values and keys to local value files and SSTables,
/// writes a snapshot that refers to them, and loads the state if memory allows.</item>
/// <item><see cref="Commit"/> renames that snapshot into place. Until then, <see cref="Abandon"/> can undo everything.</item>
/// <item><see cref="Install"/> switches the state machine to the new state.</item>
/// </list>
/// </remarks>
internal sealed class ReceivedSnapshot(
    ReplicaView replica, StorageOptions storageOptions, CommandSet commandSet, Func<KeyValueView?, KeyValueRestore> beginRestore,
    SnapshotFiles? snapshotFiles, Action? restart, MaintenanceDiskQueue disk, TransferSpaceReclaimer space, IncomingTransfer incoming)
    : IStateRestore
{
    private readonly string _path = disk.Snapshots.GetPartPath(incoming.Offer.Transfer, "-new");
    private ValueCopier? _values;
    private IndexImport? _keys;
    private KeyValueRestore? _restore;
    private SnapshotReferences? _references;
    private long _sizeBytes;

    public SnapshotHeader Header { get; private set; } = null!;

    /// <summary>
    /// False if the heap cannot hold both the new state and the current one. The node must then restart to load the snapshot.
    /// </summary>
    public bool IsLoaded => _restore is not null;

    /// <summary>
    /// Whether the file was written in the format that can refer to other files, although it refers to none. Only the self-contained format
    /// can serve as a backup, so the caller then requests a new snapshot.
    /// </summary>
    public bool HasUnusedFormat => _references is { Files.Count: 0 };

    /// <summary>
    /// Returns the local snapshot on which an incremental transfer can build, or null. The newest snapshot qualifies if it lists SSTables,
    /// the key index is intact, no value is lost or blocks the state machine, no replacement snapshot is awaited, and all its files exist.
    /// </summary>
    public static (SnapshotFile Snapshot, SSTableManifest Keys)? FindBase(ReplicaView view, SnapshotFiles? files) =>
        files?.Newest is { References.Keys: SSTableManifest { Runs.CorruptFile: null } keys } snapshot && !view.IsIndexCorrupt
        && view.Values is { Blocking: null, RepairQueue.Lost: { Count: 0, WantedSnapshotIndex: 0 } } values
        && snapshot.References.Files.All(number => values.Files.Find(number) is { IsMissing: false })
            ? (snapshot, keys)
            : null;

    /// <summary>Verifies and stores the snapshot. Returns null, or the reason why this node cannot use it although it is intact.</summary>
    /// <exception cref="SnapshotDamagedException">The transfer is corrupt.</exception>
    /// <exception cref="NewerFormatException">This release cannot read it.</exception>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    public string? Prepare()
    {
        using var reader = new SnapshotReader(incoming.File!, incoming.Path, withHash: true);
        var (header, offer, current) = (reader.Header, incoming.Offer, replica.State);
        if (header.ClusterId != disk.Snapshots.ClusterId)
            return $"it belongs to cluster {header.ClusterId:x16}, but this node belongs to cluster {disk.Snapshots.ClusterId:x16}";
        if (header.Index != offer.Index || header.Term != offer.EntryTerm)
            throw reader.CorruptionError($"it ends at entry {header.Index}, but was offered with entry {offer.Index}");
        if (header.HasReferences) throw reader.CorruptionError("it refers to the value files of a data directory");

        // Seal the open value file, because the new state can reuse only complete and durable files.
        replica.Values?.Writer.Seal();
        _values = replica.Values is { } values ? new(values, RequireFreeSpace) : null;
        var state = StateHeader.Read(reader, commandSet.SupportedLevel);
        if (state.HasManifest) throw reader.CorruptionError("it refers to the index files of a data directory");

        // The leader sets Since only if it keeps its keys in SSTables: to the base revision for an incremental transfer, and to zero for a
        // full one. Such keys are streamed into local SSTables, except that a node without a disk loads a full transfer into memory.
        if (state.Since > 0 || (state.Since == 0 && _values is not null)) return ImportKeys(reader, state);
        var import = new SnapshotImport(reader, state, current.View.Index, _values, replica.Values?.Options.InlineBytes ?? 0);
        Header = header with { HasReferences = import.HasReferences };
        Write(import.CopyTo);

        // Load the state now if it fits in memory next to the current one. Otherwise the node restarts to load it, unless it cannot
        // restart, or the current state is so small (under an eighth of the limit) that a restart would free little.
        var limitBytes = storageOptions.GetInstallBytes();
        if (restart is null || current.MemoryBytes < limitBytes / 8 || current.MemoryBytes + import.RestoreBytes <= limitBytes)
            Load(current.View);
        return null;
    }

    /// <summary>Once renamed, the snapshot takes effect even if the node crashes: recovery continues the log from it.</summary>
    public void Commit() => disk.Snapshots.Commit(Header, _path, _sizeBytes, _references);

    public void Abandon()
    {
        _restore?.Release();
        _keys?.Release();
        _values?.Abandon();
        disk.Snapshots.Leftovers.Delete(_path);
    }

    void IStateRestore.Read(ISnapshotSource source) => throw new NotSupportedException();

    public void Install() => _restore!.Install();

    public void Release()
    {
        _restore!.Release();
        _keys?.Release();
        _values?.Release();
    }

    /// <summary>
    /// Streams the keys into SSTables. This is used when the leader keeps its keys on disk, because they may not fit in memory.
    /// </summary>
    private string? ImportKeys(SnapshotReader reader, StateHeader state)
    {
        var baseSnapshot = state.Since > 0 ? FindBase(replica, snapshotFiles) : null;
        if (state.Since > 0
            && !(baseSnapshot?.Keys.Header.Revision >= state.Since && baseSnapshot.Value.Snapshot.Header.Index <= reader.Header.Index))
            return $"it has only the changes after revision {state.Since}, which do not continue this node's snapshot";
        var values = replica.Values!;
        foreach (var number in baseSnapshot?.Snapshot.References!.Files ?? []) _values!.Share(values.Files.Find(number)!);
        _keys = new(values, _values!, state, baseSnapshot?.Keys, replica.State.View.Index)
        {
            EnsureFreeSpace = bytes => space.TryEnsureFreeSpace(incoming, bytes + values.Options.ReserveBytes),
        };
        (_restore = beginRestore(null)).Read(reader, state, _keys);
        reader.Finish();

        var received = new KeyValueStore();
        _restore.InstallInto(received);
        Header = reader.Header with { HasReferences = true };
        Write((target, stepped) =>
        {
            using var capture = received.Files.CaptureOwn();
            var sink = new ReferenceWriter(target);
            while (capture.WriteNext(sink, SnapshotFormat.BlockBytes)) stepped();
            sink.Complete();
            return sink.References;
        });
        return null;
    }

    /// <summary>
    /// Writes the local snapshot file. <paramref name="writeState"/> calls the action that it receives after each block, which flushes
    /// periodically.
    /// </summary>
    private void Write(Func<ISnapshotSink, Action, SnapshotReferences?> writeState)
    {
        using var writer = new SnapshotWriter(disk.Snapshots.OpenPart(_path), Header);
        writer.RequireFreeSpace = RequireFreeSpace;
        var flushedBytes = 0L;
        _references = writeState(writer, () =>
        {
            if (writer.FileBytes - flushedBytes < MaintenanceDiskQueue.FlushBytes) return;
            writer.Flush();
            flushedBytes = writer.FileBytes;
        });
        writer.Complete();
        writer.Flush();
        _sizeBytes = writer.FileBytes;
    }

    private void Load(KeyValueView current)
    {
        _restore = beginRestore(replica.IsDivergent ? null : current);
        using var reader = new SnapshotReader(disk.Snapshots.Files.OpenRead(_path), _path, withHash: false);
        SnapshotFile.ReadState(reader, _restore, replica.Values, []);
    }

    /// <summary>
    /// Throws unless this many bytes can be written. Like a locally taken snapshot, this one may use half of the disk reserve.
    /// </summary>
    private void RequireFreeSpace(long bytes)
    {
        if (!space.TryEnsureFreeSpace(incoming, bytes + (storageOptions.ReserveBytes / 2))) throw new DiskFullException(_path);
    }
}
