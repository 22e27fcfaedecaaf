using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Implements <c>aq snapshot restore</c>: creates a node's data directory from a backup or an etcd snapshot, either as a single-member
/// cluster or as one initial member of a new cluster.
/// </summary>
/// <remarks>
/// The whole snapshot is verified before anything is written. Large values are then copied from the file into value files.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="options">The node. Its directory must not have the data of a node or of etcd.</param>
/// <param name="newIncarnation">Returns the incarnation of the new directory.</param>
internal sealed class SnapshotRestore(IFileSystem files, NodeOptions options, Func<ulong> newIncarnation)
{
    /// <summary>The generation of the directory's data that a restore writes.</summary>
    private const int Era = RestoreMarker.Era;

    private readonly ClusterIdentity _configured = ClusterIdentity.Create(options);

    public RevisionChange Change { get; init; }

    /// <summary>The operator's explicit intent, or null to go by the cluster's name (see <see cref="GetIntent"/>).</summary>
    public ClusterIntent? Intent { get; init; }

    /// <summary>
    /// Returns what restoring a backup means. Unless the operator says otherwise, another <c>cluster.id</c> makes a fork. A backup does not
    /// store that name, but its members' IDs are hashes of it.
    /// </summary>
    public ClusterIntent GetIntent(SnapshotHeader backup)
    {
        var hasSameName = backup.Metadata.Membership.Members.Any(member =>
            _configured.Members.Any(configured => configured.Id == member.Id) || ClusterIdentity.BelongsToCluster(
                options.ClusterName, new(member.Id, member.Contact.Name, member.Contact.PeerAddress, member.Contact.ClientAddress)));
        return Intent ?? (hasSameName ? ClusterIntent.Recover : ClusterIntent.Fork);
    }

    /// <summary>
    /// Makes the node a single-node cluster with a new cluster id, a higher term and a higher revision, and closes the snapshot. Other
    /// members can be added afterwards.
    /// </summary>
    public (SnapshotHeader Head, IdentityFile Identity) RestoreAlone(
        IFile snapshot, string path, Func<ulong> newClusterId, DateTimeOffset now)
    {
        using var directory = new TargetDirectory(files, options);
        using var backup = directory.Read(snapshot, path);
        var (header, store) = (backup.Header, backup.Store);
        BeginNewCluster(store, header.Index);
        directory.Lock();
        var lineage = header.Lineage.Derive(GetIntent(header), DataDirectory.NextNonZero(newClusterId), now.ToUnixTimeMilliseconds());
        var identity = CreateIdentity(lineage.Cluster.Id);
        var stored = new OfflineNodeStore.StoredState(
            store, CreateEmptyLogAfter(header.Metadata, HardState.Initial)) { SavedAt = header.Created };
        WriteOrRemove(() => OfflineNodeStore.MakeSoloDirectory(
            files, options.DataDirectory, identity, lineage, _configured.Self, stored, options.Log.SegmentSizeBytes, now,
            Change.ToCommands(store.Revision, new FreshNumbers(now, header.Created).SkipFrom(store.Revision))));
        return (header, identity);
    }

    /// <summary>
    /// Makes the node an initial member of a new cluster of all configured members, and closes the snapshot. All members must compute the
    /// same state, so the revision and the term rise by fixed amounts here, and the first leader then advances them to its clock.
    /// </summary>
    public (SnapshotHeader Head, IdentityFile Identity) RestoreInitialMember(IFile snapshot, string path, DateTimeOffset now)
    {
        using var directory = new TargetDirectory(files, options);
        using var backup = directory.Read(snapshot, path);
        var (header, store, hash) = (backup.Header, backup.Store, backup.Hash);
        var numbers = FreshNumbers.WithoutClock;

        // Add the fixed amount only to a number that is below all clock-based values. A higher number comes from an earlier restore, and
        // raising it could put it ahead of the clock, so that a later restore would choose a lower number.
        var term = header.Term < FreshNumbers.Earliest.Term.Target ? numbers.Term.ApplyTo(header.Term) : header.Term;
        NumberSkip? skip = store.Revision < FreshNumbers.Earliest.SkipFrom(0).Target ? numbers.SkipFrom(0) : null;
        var id = PrepareSeed(store, header.Index, term, skip, hash);
        var lineage = header.Lineage.Derive(GetIntent(header), id, now.ToUnixTimeMilliseconds());
        return (header, WriteSeed(directory, store, header.Index, term, lineage, header.Created));
    }

    /// <summary>
    /// Makes the node an initial member of a new cluster of all configured members. The first leader then skips revisions, because etcd
    /// may have continued after its snapshot. The cluster is its own origin, because the snapshot does not identify etcd's cluster.
    /// </summary>
    public IdentityFile RestoreInitialMember(EtcdSnapshot snapshot, DateTimeOffset now)
    {
        using var directory = new TargetDirectory(files, options);
        var id = PrepareSeed(snapshot.Store, snapshot.Index, snapshot.Term, skip: null, snapshot.Hash);
        var lineage = ClusterLineage.Of(default, recorded: null).Derive(Intent ?? ClusterIntent.Recover, id, now.ToUnixTimeMilliseconds());
        return WriteSeed(
            directory, snapshot.Store, snapshot.Index, snapshot.Term, lineage with { Origin = lineage.Cluster }, DateTimeOffset.UnixEpoch);
    }

    /// <summary>Gives the state the current feature level, and makes it choose its own key for signing login tokens.</summary>
    public static void BeginNewCluster(KeyValueStore store, long index)
    {
        store.RaiseLevel(index, FeatureLevel.Current);
        store.DetachTokenKey(index);
    }

    private static DurableState CreateEmptyLogAfter(SnapshotMetadata snapshot, HardState state) =>
        new(state, []) { Base = new(snapshot.Index, snapshot.Term, IsReset: false), Snapshot = snapshot };

    /// <summary>
    /// Turns the state into that of a new cluster, and returns a hash of the members' names, the file and that state. The cluster ID is
    /// made from the hash, so only nodes that agree on all three can form a cluster
    /// (docs/internals/protocols.md, "Bootstrap a cluster on restored data").
    /// </summary>
    private ulong PrepareSeed(KeyValueStore store, long index, long term, NumberSkip? skip, byte[] hash)
    {
        BeginNewCluster(store, index);

        // Ignore the results, because the only possible rejection is that the store is already compacted at its revision.
        foreach (var command in Change.ToCommands(store.Revision, skip)) store.Apply(index, command);
        var inputs = $"{_configured.ClusterId:x} {Convert.ToHexString(hash)} {index:x} {term:x} {ContentDigest.Compute(store.View)}";
        return ClusterIdentity.Hash([inputs]);
    }

    /// <summary>Writes the state as a seed: a snapshot whose members have no data directories yet, and bootstrap from it.</summary>
    private IdentityFile WriteSeed(
        TargetDirectory directory, KeyValueStore store, long index, long term, ClusterLineage lineage, DateTimeOffset created)
    {
        var identity = CreateIdentity(lineage.Cluster.Id);
        var membership = Membership.Unbound([.. _configured.Members.Select(member => member.Id).Order()]).WithLineage(lineage);
        var durable = CreateEmptyLogAfter(new(index, term, membership, []), HardState.Initial with { Term = term });
        directory.Lock();
        WriteOrRemove(() => DataDirectoryReset.Begin(
            files, options.DataDirectory, identity, options.Log.SegmentSizeBytes, store, durable, created));
        return identity;
    }

    /// <summary>
    /// Runs the write, and deletes its files if it fails, because files left by a full disk would make the next attempt reject the
    /// directory.
    /// </summary>
    private void WriteOrRemove(Action write)
    {
        var root = options.DataDirectory;
        try
        {
            write();
        }
        catch (IOException)
        {
            if (!IdentityFile.Exists(files, root)) DataDirectoryReset.Abandon(files, root, Era);
            throw;
        }
    }

    private IdentityFile CreateIdentity(ulong clusterId) =>
        new(clusterId, _configured.Self.Id, _configured.Self.Name, DataDirectory.NextNonZero(newIncarnation))
        {
            Era = Era, ConfiguredClusterId = _configured.ClusterId,
        };

    /// <summary>
    /// The directory that is being restored. It is locked before the first write. A large backup is first unpacked into a subdirectory.
    /// </summary>
    private sealed class TargetDirectory(IFileSystem files, NodeOptions options) : IDisposable
    {
        private IDisposable? _lock;
        private bool _hasScratch;

        private string Scratch => Path.Combine(options.DataDirectory, "unpacked");

        public void Lock()
        {
            try
            {
                _lock ??= DataDirectory.LockUnused(files, options.DataDirectory, options.Name);
                RestoreMarker.Create(files, options.DataDirectory);
            }
            catch (DiskFullException full)
            {
                throw DataDirectoryReset.DiskIsFull(options.DataDirectory, full);
            }
        }

        public BackupFile Read(IFile snapshot, string path)
        {
            try
            {
                var maxLoadedBytes = options.Log.GetIndexMemoryBytes() / StoreFiles.SmallIndexDivisor;
                return BackupFile.Read(files, snapshot, path, options.Log.InlineBytes, maxLoadedBytes, OpenScratch);
            }
            catch (DiskFullException full)
            {
                throw DataDirectoryReset.DiskIsFull(options.DataDirectory, full);
            }
        }

        public void Dispose()
        {
            using var held = _lock;
            if (held is null) return;
            if (_hasScratch) EraDirectories.DeleteFiles(files, Scratch);
            var root = options.DataDirectory;

            // If the restore left data but no identity file, keep the marker that identifies that data as an unfinished restore.
            var isPartial = !files.List(root).Contains(IdentityFile.Name) && EraDirectories.FindData(files, root).Count > 0;
            if (!isPartial) RestoreMarker.Remove(files, root);
        }

        private ValueStore OpenScratch()
        {
            Lock();
            _hasScratch = true;
            EraDirectories.DeleteFiles(files, Scratch);
            var log = options.Log;
            return new(files, Scratch, new()
            {
                InlineBytes = log.InlineBytes, FileBytes = log.SegmentSizeBytes, IndexMemoryBytes = log.GetIndexMemoryBytes(),
            });
        }
    }
}
