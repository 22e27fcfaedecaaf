using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Opens the snapshot and the log of a stopped node for <see cref="OfflineNodeStore"/>. Large values and most commands stay in their files
/// until they are copied. Unlike <see cref="Live.LiveStorage"/>, it writes no value files, because the operator may only be inspecting the
/// directory.
/// </summary>
internal sealed class OfflineStorage : IDisposable
{
    /// <summary>
    /// The size of the block cache. <see cref="IndexSalvage"/> looks up all keys in order, so it reads each block many times in a row.
    /// </summary>
    private const int CacheBytes = 4 << 20;

    private readonly List<IDisposable> _open = [];
    private readonly SnapshotFiles _snapshots;
    private readonly WriteAheadLog _log;
    private readonly int _inlineBytes;

    /// <exception cref="StorageDamagedException">Bytes that were already flushed are corrupt.</exception>
    public OfflineStorage(IFileSystem files, DataDirectory directory, StorageOptions options)
    {
        var identity = directory.Identity;
        try
        {
            var valueDirectory = EraDirectories.GetValuePath(directory.Root, identity.Era);
            var values = Own(new ValueStore(files, valueDirectory, new() { CacheBytes = CacheBytes }));
            (_snapshots, _inlineBytes) = (new(files, directory.SnapshotDirectory, identity.ClusterId, values), options.InlineBytes);
            _log = Own(StoredLog.Open(files, directory, options, notes: [], out var group));
            var snapshot = _snapshots.Restore(() => new InPlaceRestore(this, Snapshot.BeginRestore()), notes: []);
            ValueFiles = snapshot?.References is null ? null : values.Files;
            Durable = LogSnapshotReconciler.Reconcile(group, snapshot, _snapshots, _log, notes: []);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The state in the newest snapshot, or an empty store if there is no snapshot.</summary>
    public KeyValueStore Snapshot { get; } = new();

    /// <summary>The recovered Raft state. In a long log, not all payloads are loaded, so read them with <see cref="Load"/>.</summary>
    public DurableState Durable { get; }

    /// <summary>The files that the snapshot refers to. Null if it contains all its values.</summary>
    public ValueFiles? ValueFiles { get; }

    /// <inheritdoc cref="StoredLog.Load"/>
    public IEnumerable<Entry> Load(IEnumerable<Entry> entries) => StoredLog.Load(_log, entries);

    public void Dispose()
    {
        foreach (var open in _open) open.Dispose();
        _open.Clear();
    }

    private T Own<T>(T open)
        where T : IDisposable
    {
        _open.Add(open);
        return open;
    }

    /// <summary>
    /// Wraps the reader so that large values stay in the snapshot file. It opens the file again, because the reader's own handle is closed
    /// after the restore.
    /// </summary>
    private InPlaceReader ReadInPlace(SnapshotReader reader)
    {
        var path = _snapshots.GetPath(reader.Header.Index);
        return new(reader, Own(_snapshots.Files.OpenRead(path)), path, _inlineBytes);
    }

    private sealed class InPlaceRestore(OfflineStorage storage, IStateRestore inner) : IStateRestore
    {
        public void Read(ISnapshotSource source) => inner.Read(source is SnapshotReader whole ? storage.ReadInPlace(whole) : source);

        public void Install() => inner.Install();
    }
}
