using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// The open storage of a running node: its identity, write-ahead log, snapshots and value files, and the Raft state recovered from them.
/// </summary>
/// <remarks>
/// Opening it performs crash recovery:
/// <list type="number">
/// <item>Lock the data directory, and stop if a marker file forbids the start.</item>
/// <item>Recover the log, and load the newest snapshot into the store.</item>
/// <item>Reconcile the log with the snapshot, and delete unused files.</item>
/// <item>Check that this build has every processor (user command handler) that the remaining entries need.</item>
/// </list>
/// </remarks>
internal sealed class LiveStorage(ulong clusterId, ulong incarnation, DurableState durable, ILogStore log, DataDirectory? ownedDirectory)
    : IDisposable
{
    /// <summary>
    /// The configured cluster ID, or the new ID that a restore, <c>aq recover</c> or <c>aq solo</c> (which forces a new single-member
    /// cluster) assigned.
    /// </summary>
    public ulong ClusterId => clusterId;

    /// <summary>
    /// The unique ID of the data directory's content (<see cref="DataDirectory.Incarnation"/>). In-memory storage gets a new value each
    /// time it is opened.
    /// </summary>
    public ulong Incarnation => incarnation;

    /// <summary>
    /// The recovered Raft state. In a long log, not all payloads are loaded, so read them with <see cref="ReadEntries"/>.
    /// </summary>
    public DurableState Durable { get; private set; } = durable;

    /// <summary>The last index of the log at the start.</summary>
    public long RecoveredIndex { get; } = durable.LastIndex;

    /// <summary>Whether the directory was reset. A reset node never bootstraps a new cluster.</summary>
    public bool IsReset { get; private init; }

    /// <inheritdoc cref="IdentityFile.IsRebuilt"/>
    public bool IsRebuilt => ownedDirectory is { Identity.IsRebuilt: true };

    public ILogStore Log => log;

    /// <summary>The snapshot files. Null for an in-memory node, which takes a snapshot only when a follower needs one.</summary>
    public SnapshotFiles? Snapshots { get; private init; }

    /// <summary>The files that hold large values. Null for an in-memory node.</summary>
    public ValueStore? Values { get; private init; }

    /// <summary>Detects the loss of files while the node runs. Null for an in-memory node.</summary>
    public DirectoryGuard? Guard { get; private init; }

    /// <summary>When the periodic integrity checks last ran. By default, the times are not saved.</summary>
    public CheckTimes Checks { get; set; } = new(new MemoryFiles(), null);

    /// <summary>
    /// The commands in the recovered log with which an operator (<c>aq give-up</c>) discarded values that are corrupt on all members.
    /// Replay needs them in advance, because an earlier entry that reads such a value must be rejected instead of waiting for a repair.
    /// </summary>
    public ImmutableArray<LoggedDiscard> DiscardCommands { get; private set; } = [];

    /// <summary>
    /// The index of the last recovered entry that calls a processor and does not include the processor's result, or zero.
    /// </summary>
    public long LastProcessIndex { get; private init; }

    /// <summary>Recovery messages for the node to log.</summary>
    public IReadOnlyList<string> Notes { get; private set; } = [];

    /// <summary>
    /// The index of the last <i>notable</i> entry, which is one that changes users, needs a processor or discards values.
    /// </summary>
    private long LastNotableIndex { get; init; }

    /// <summary>Opens the configured storage and restores the newest snapshot into the empty <paramref name="store"/>.</summary>
    /// <remarks>
    /// Set <paramref name="isReplaced"/> if the node is restarting within the process after discarding its state. An in-memory node, which
    /// has no file to record that, then reports <see cref="IsReset"/>.
    /// </remarks>
    /// <exception cref="DataDirectoryException">
    /// The directory is locked, is incomplete or belongs to another node, or its log needs processors that this build lacks.
    /// </exception>
    /// <exception cref="StorageDamagedException">Bytes that were already flushed are corrupt.</exception>
    public static LiveStorage Open(
        IFileSystem files, NodeOptions options, ClusterIdentity identity, Func<ulong> newIncarnation, KeyValueStore store,
        bool isReplaced = false, OpeningProgress? progress = null)
    {
        if (options.Storage == StorageKind.Memory)
            return new(identity.ClusterId, newIncarnation(), DurableState.Empty, new MemoryLog(), null) { IsReset = isReplaced };
        var self = identity.Self;
        var losses = FileLossMarker.Read(files, options.DataDirectory);
        foreach (var loss in losses) loss.ThrowIfBootstrapping(files, options.DataDirectory, identity);
        var directory = DataDirectory.Open(files, options.DataDirectory, identity.ClusterId, self.Id, self.Name, newIncarnation);
        LiveStorage? storage = null;
        try
        {
            new StopMarker(files, directory.Root, directory.Incarnation).ThrowIfFound();
            progress?.IsReading = true;
            storage = Open(files, directory, options.Log, store, progress: progress);
            progress?.IsReading = false;
            ThrowIfProcessorMissing(storage, directory, self.Name, store);
            storage.ProcessLossMarkers(files, directory, losses);
            storage.DiscardCommands = [.. storage.ReadNotableEntries().Select(LoggedDiscard.From).OfType<LoggedDiscard>()];
            storage.SetInitialMembers(identity);
            if (EtcdDirectory.Find(files, directory.Root, self.Name) is { } etcd)
                storage.Notes = [.. storage.Notes, $"{etcd} holds the data of etcd, which this node does not use."];
            return storage;
        }
        catch
        {
            storage?.Log.Dispose();
            storage?.Values!.Dispose();
            directory.Dispose();
            throw;
        }
    }

    /// <summary>Recovers the log and the newest snapshot of a directory that is already locked.</summary>
    /// <remarks>If <paramref name="isOwner"/> is true, disposing the storage also unlocks the directory.</remarks>
    public static LiveStorage Open(
        IFileSystem files, DataDirectory directory, StorageOptions options, KeyValueStore store, bool isOwner = true,
        OpeningProgress? progress = null)
    {
        var identity = directory.Identity;
        var notes = new List<string>();

        // The era numbers the generations of the directory's data. A reset or a restore begins a new era, with its own subdirectories.
        var values = store.Values = new(files, EraDirectories.GetValuePath(directory.Root, identity.Era), new()
        {
            InlineBytes = options.InlineBytes,
            BatchBytes = options.ValueBatchBytes,
            FileBytes = options.SegmentSizeBytes,
            CacheBytes = options.GetCacheBytes(),
            IndexMemoryBytes = options.GetIndexMemoryBytes(),
            BlockBytes = options.IndexBlockBytes,
            ReserveBytes = options.ReserveBytes / 2,
        });
        var snapshots = new SnapshotFiles(files, directory.SnapshotDirectory, identity.ClusterId, values);
        WriteAheadLog? log = null;
        try
        {
            log = StoredLog.Open(files, directory, options, notes, out var group);
            var snapshot = snapshots.Restore(() => progress?.Observe(store.BeginRestore()) ?? store.BeginRestore(), notes);
            var durable = LogSnapshotReconciler.Reconcile(group, snapshot, snapshots, log, notes);
            snapshots.DeleteOlder();
            values.Files.DeleteUnopened();

            // Delete the log segments that are no longer needed.
            log.TakeTrimJob()?.Invoke();
            return new(identity.ClusterId, identity.Incarnation, durable, log, isOwner ? directory : null)
            {
                LastProcessIndex = StoredLog.FindLastProcessIndex(log, durable.Entries, group.LastNotableIndex),
                IsReset = identity.IsReset, Snapshots = snapshots, Values = values, Notes = notes,
                LastNotableIndex = group.LastNotableIndex, Guard = new(files, directory, log), Checks = new(files, directory.Root),
            };
        }
        catch
        {
            log?.Dispose();
            values.Dispose();
            throw;
        }
    }

    /// <summary>Returns the recovered entries after an index, with their commands.</summary>
    public IEnumerable<Entry> ReadEntries(long after) => StoredLog.Load(Log, Durable.Entries.SkipWhile(entry => entry.Index <= after));

    /// <summary>
    /// Returns the entries after the snapshot, up to the last one that startup must inspect: one that changes users, needs a processor or
    /// discards values.
    /// </summary>
    public IEnumerable<Entry> ReadNotableEntries() =>
        LastNotableIndex > Durable.Snapshot.Index
            ? ReadEntries(Durable.Snapshot.Index).TakeWhile(entry => entry.Index <= LastNotableIndex)
            : [];

    /// <summary>Releases the recovered commands once the Raft core has taken them over.</summary>
    public void ForgetCommands() =>
        Durable = Durable with { Entries = [.. Durable.Entries.Where(entry => entry.Kind != EntryKind.Command)] };

    /// <summary>Fails at startup, rather than later when the node applies an entry that needs the missing processor.</summary>
    private static void ThrowIfProcessorMissing(LiveStorage storage, DataDirectory directory, string name, KeyValueStore store)
    {
        if (MissingProcessors.Describe(storage.ReadNotableEntries(), store) is not { } missing) return;
        throw new DataDirectoryException(
            $"The log in {directory.LogDirectory} needs processors that this build of {name} does not have: {missing}. "
            + $"Without them, the state of {name} would differ from the other members. Start it with the same build as the others. "
            + "If the other members have a quorum and no longer have the processor, reset this node so that it copies their state.");
    }

    /// <summary>
    /// Processes the markers of an earlier process that lost its files. Throws if this directory is an outdated copy of those files, and
    /// otherwise deletes the markers and adds them to <see cref="Notes"/>.
    /// </summary>
    private void ProcessLossMarkers(IFileSystem files, DataDirectory directory, List<FileLossMarker> losses)
    {
        foreach (var loss in losses) loss.ThrowIfOutdatedCopy(directory.Root, Incarnation, Durable);
        foreach (var loss in losses) files.Delete(loss.Path);

        var next = RecoveredIndex == 0 ? "It starts without data." : $"It starts with the entries up to {RecoveredIndex}.";
        Notes = [.. Notes, .. losses.Select(loss => $"stopped before this start. {loss.Text} {next}")];
    }

    /// <summary>
    /// Fills in the membership of a cluster that was restored from a backup. The snapshot that the restore wrote (the seed) has no
    /// addresses, so the configured members are used. They are the ones given to the restore, because the cluster ID in the identity file
    /// matched.
    /// </summary>
    private void SetInitialMembers(ClusterIdentity configured)
    {
        if (!Durable.Snapshot.IsSeed) return;
        var initialMembers = configured.Members.Select(member =>
            new ClusterMember(member.Id, 0) { IsVoter = true, Contact = new(member.Name, member.PeerAddress, member.ClientAddress) });
        var membership = Membership.Empty.With(initialMembers).WithLineage(Durable.Snapshot.Membership.Lineage);
        Durable = Durable with { Snapshot = Durable.Snapshot with { Membership = membership } };
    }

    /// <summary>Closes the value files and unlocks the directory. It does not close the log, which the log writer owns.</summary>
    public void Dispose()
    {
        Values?.Dispose();
        ownedDirectory?.Dispose();
    }
}
