using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Log;
using ActorQuorum.Snapshots;

namespace ActorQuorum.DataDirectories;

/// <summary>The opened storage of a node: its identity, the recovered state and the log.</summary>
internal sealed class NodeStorage : IDisposable
{
    private const int Group = 0;
    private readonly DataDirectory? _directory;

    private NodeStorage(ulong clusterId, ulong incarnation, DurableState durable, ILogStore log, DataDirectory? directory)
    {
        ClusterId = clusterId;
        Incarnation = incarnation;
        Durable = durable;
        Log = log;
        _directory = directory;
    }

    /// <summary>The cluster id from the configuration, or the new one of a node that left its cluster to run alone.</summary>
    public ulong ClusterId { get; }

    /// <summary>The random number of the data directory. Without a disk, it is the number of this process.</summary>
    public ulong Incarnation { get; }

    public DurableState Durable { get; }

    /// <summary>Whether the directory was reset. Then the node never founds a cluster.</summary>
    public bool IsReset { get; private init; }

    public ILogStore Log { get; }

    /// <summary>The snapshots on disk, or null for a node without a disk, which makes a snapshot only when a follower needs one.</summary>
    public SnapshotFiles? Snapshots { get; private init; }

    /// <summary>Messages about the recovery, for the node's log.</summary>
    public IReadOnlyList<string> Notes { get; private init; } = [];

    /// <summary>Opens the storage that the options describe.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="options">The node's settings.</param>
    /// <param name="identity">The node's identity.</param>
    /// <param name="newIncarnation">Returns a random number.</param>
    /// <param name="machine">An empty state machine. It receives the state from the newest snapshot.</param>
    /// <param name="isReplaced">Whether this process had a state before. Without a disk, the node is then a reset one.</param>
    /// <exception cref="DataDirectoryException">The directory is locked, incomplete, or belongs to another node, or its log needs
    /// processors that this build does not have.</exception>
    /// <exception cref="StorageDamagedException">Bytes that were already flushed are damaged.</exception>
    public static NodeStorage Open(
        IFileSystem files, NodeOptions options, ClusterIdentity identity, Func<ulong> newIncarnation, IStateMachine machine, bool isReplaced = false)
    {
        if (options.Storage == StorageKind.Memory)
            return new(identity.ClusterId, newIncarnation(), DurableState.Empty, new MemoryLog(), null) { IsReset = isReplaced };
        var self = identity.Self;
        var directory = DataDirectory.Open(files, options.DataDirectory, identity.ClusterId, self.Id, self.Name, newIncarnation);
        try
        {
            var storage = Open(files, directory, options.Log.SegmentSizeBytes, machine);
            ThrowIfProcessorMissing(storage, directory, self.Name, machine);
            return storage;
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>Opens the storage in a data directory.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The data directory.</param>
    /// <param name="segmentSizeBytes">The size of the log's segments.</param>
    /// <param name="machine">An empty state machine.</param>
    /// <param name="isOwner">Whether disposing the storage also unlocks the directory.</param>
    public static NodeStorage Open(
        IFileSystem files, DataDirectory directory, long segmentSizeBytes, IStateMachine machine, bool isOwner = true)
    {
        var identity = directory.Identity;
        var notes = new List<string>();
        var snapshots = new SnapshotFiles(files, directory.SnapshotDirectory, identity.ClusterId);
        var log = WriteAheadLog.Open(files, directory.LogDirectory, new()
        {
            ClusterId = identity.ClusterId,
            Member = identity.Member,
            Incarnation = identity.Incarnation,
            SegmentSizeBytes = segmentSizeBytes,
        }, out var recovered);
        try
        {
            notes.AddRange(recovered.Notes);
            var snapshot = snapshots.Restore(machine, notes);
            var group = recovered.Groups.GetValueOrDefault(Group) ?? new(HardState.Initial, []);
            var durable = LogSnapshotReconciler.Reconcile(group, snapshot, snapshots, log, notes);
            snapshots.DeleteOlder();
            log.TakeTrim()?.Invoke();
            return new(identity.ClusterId, identity.Incarnation, durable, log, isOwner ? directory : null)
            {
                IsReset = identity.IsReset, Snapshots = snapshots, Notes = notes,
            };
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Throws if a processor is missing. Otherwise the node would fail later, when it applies the first entry for it.</summary>
    private static void ThrowIfProcessorMissing(NodeStorage storage, DataDirectory directory, string name, IStateMachine machine)
    {
        if (MissingProcessors.Name(storage.Durable, machine) is not { } missing) return;
        storage.Log.Dispose();
        throw new DataDirectoryException(
            $"The log in {directory.LogDirectory} needs processors that this build of {name} does not have: {missing}. Without them, the state of {name} would differ "
            + "from the other members. Start it with the same build as the others. If they no longer have the processor, "
            + "reset this node, so that it copies their state.");
    }

    /// <summary>Unlocks the directory. The writer of the log closes the log.</summary>
    public void Dispose() => _directory?.Dispose();
}
