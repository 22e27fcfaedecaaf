using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Operations;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Decides for the <see cref="StorageActor"/> when to take a snapshot, captures the state, and sends it to the
/// <see cref="MaintenanceActor"/> to be written.
/// </summary>
/// <remarks>
/// As in any Raft system, a snapshot is due when the log has grown by enough entries or bytes. In this store a snapshot also flushes the
/// LSM tree's memtables and lists the live files, so one is also taken when the memtables are full, when it would let files be deleted,
/// when users or roles have changed, and on request.
/// </remarks>
internal sealed class SnapshotTrigger(
    ActorHost host, ReplicaView replica, SnapshotOptions snapshotOptions, WritableStorageStatus storageStatus, KeyValueStore store,
    SnapshotFiles? snapshotFiles, DiskSpaceAccount? diskSpace, ILogger logger)
{
    /// <summary>
    /// The pause after a snapshot, as a multiple of the time that the snapshot took. The node therefore spends at most 10% of its time on
    /// snapshots.
    /// </summary>
    private const int PauseFactor = 9;

    /// <summary>
    /// A snapshot is due after this many key changes, because a restart replays each change, and one entry can change many keys.
    /// </summary>
    private const long MaxChanges = 200_000;

    private const long MinGainBytes = 1 << 20;

    private static readonly TimeSpan s_pauseAfterFailure = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan s_pauseForUsers = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A snapshot is due once long-running commands have taken this much time in total, because a restart would run them again.
    /// </summary>
    private static readonly TimeSpan s_maxWorkerTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The snapshot metadata, with the membership as of the last applied entry. Its index and term are those of the last snapshot or
    /// membership change; <see cref="Metadata"/> has the current ones.
    /// </summary>
    private SnapshotMetadata _metadata = replica.FirstSnapshot;
    private (long Index, long Term) _applied = (replica.FirstSnapshot.Index, replica.FirstSnapshot.Term);
    private long _entriesSince;
    private long _bytesSince;
    private long _versionsBefore;
    private TimeSpan _workerTimeSince;
    private bool _isCapturing;
    private bool _isRequested;
    private TimeSpan _notBefore;
    private TimeSpan _retryAt;

    /// <summary>A log index that a snapshot must cover (see <see cref="RequireCovering"/>).</summary>
    private long _neededIndex;
    private AuthState _savedUsers = replica.State.View.Auth;
    private TimeSpan _usersNotBefore;

    /// <summary>
    /// Whether the newest snapshot is out of date about where values are stored: it contains values that are now in value files, or it
    /// refers to locations from which they have been copied.
    /// </summary>
    private bool _haveValuesMoved = snapshotFiles?.Newest is { References: null } && replica.State.View.Keys.Sizes.DiskBytes > 0;

    /// <summary>The size of the store at the last snapshot.</summary>
    private long _capturedBytes = replica.State.StoreBytes;

    /// <summary>
    /// Whether a snapshot is wanted although the log may not have grown. The reasons, in the order of the code: values have moved, the
    /// store has shrunk to less than half, an entry must be covered, sealed memtables await their flush (<c>Older</c> holds the LSM layers
    /// below the active memtable), or the last snapshot failed on a full disk.
    /// </summary>
    public bool IsWanted => snapshotFiles is not null && replica.State is var state
        && (_haveValuesMoved || 2 * (state.StoreBytes + MinGainBytes) < _capturedBytes
            || !Covers(_neededIndex) || (!_isCapturing && (state.View.Index.Older.MemoryBytes > 0 || HasFailedOnFullDisk)));

    /// <summary>
    /// Whether users, roles or the key for tokens have changed since the last snapshot, while authentication is or was enabled. They need a
    /// prompt snapshot, because a restarted node cannot apply its log until it finds a leader, and authenticates with the snapshot's users
    /// until then.
    /// </summary>
    public bool HasUnsavedUsers =>
        snapshotFiles is not null && !snapshotOptions.IgnoresUsers && replica.State.View.Auth is var users
        && (users.IsEnabled || _savedUsers.IsEnabled)
        && (users.Version != _savedUsers.Version || !users.TokenKey.Span.SequenceEqual(_savedUsers.TokenKey.Span));

    public bool IsCapturing => _isCapturing;

    /// <summary>Whether a snapshot is due, but must wait because a command is only partly applied.</summary>
    public bool WaitsForCommandBoundary { get; private set; }

    /// <summary>Whether the cluster had a single member at the last applied entry.</summary>
    public bool IsSingleMember => _metadata.Membership.Members.Length == 1;

    /// <summary>
    /// Whether the last snapshot failed on a full disk. Only a later snapshot clears that problem, so even an idle node must retry.
    /// </summary>
    private bool HasFailedOnFullDisk => !Covers(_metadata.Index) && replica.IsMaintenanceBlocked;

    private SnapshotMetadata Metadata => _metadata with { Index = _applied.Index, Term = _applied.Term };

    /// <summary>Whether the disk is nearly full, and a snapshot would be smaller than the log that it replaces.</summary>
    private bool WouldFreeDisk => replica.DiskSpace != DiskSpace.Enough && _bytesSince > replica.State.MemoryBytes;

    /// <summary>
    /// Whether the log uses disk space that the store needs, and a snapshot would be smaller. The usual pause is then skipped.
    /// </summary>
    private bool IsLogTooLong => diskSpace?.IsLogTooLong(_bytesSince) == true && _bytesSince > replica.State.MemoryBytes;

    /// <summary>Whether flushing the memtable would use a large part of a small disk.</summary>
    private bool IsMemtableTooLarge =>
        store.Files.WantsIndexFiles && diskSpace?.IsMemtableTooLarge(replica.State.View.Index.History.WrittenBytes) == true;

    /// <summary>
    /// Whether large deletes have left sealed memtables that use much memory, or that keep many layers from being merged.
    /// </summary>
    private bool HasManyMemtables => replica.State.View.Index.Older is { HasMemtables: true } layers
        && (layers.All.Length >= MergePlanner.MaxLayers || layers.MemoryBytes >= store.Values!.Options.IndexMemoryBytes);

    /// <summary>
    /// Whether the node is replaying its log and has the disk space to finish first. A snapshot would slow the replay, and be outdated at
    /// once.
    /// </summary>
    private bool WaitsForReplay => _applied.Index < replica.ReplayEnd && replica.DiskSpace == DiskSpace.Enough
        && diskSpace is not { IsNearReserve: true } && Covers(_neededIndex);

    public void Add(Entry applied)
    {
        if (applied.Kind == EntryKind.Configuration) _metadata = Metadata.After([applied]);
        _applied = (applied.Index, applied.Term);
        _entriesSince += applied.Kind == EntryKind.Command ? PutBatch.CountIn(applied.Payload) : 1;
        _bytesSince += applied.SizeBytes;
    }

    public void AddWorkerTime(TimeSpan time) => _workerTimeSince += time;

    public void Request() => _isRequested = true;

    /// <summary>Keeps taking snapshots until one covers the applied entry at this index.</summary>
    public void RequireCovering(long index) => _neededIndex = Math.Max(_neededIndex, index);

    public bool Covers(long index) => index <= (snapshotFiles?.Newest?.Header.Index ?? 0);

    public void OnValuesMoved() => _haveValuesMoved = true;

    /// <summary>
    /// Schedules a snapshot after a received one was installed, so that the newest snapshot refers to this node's own files.
    /// </summary>
    public void OnInstalled()
    {
        if (replica.State.View.Index is { Sizes.DiskBytes: > 0 } or { HasFiles: true }) OnValuesMoved();
    }

    /// <summary>Requests a snapshot without the usual pause, because maintenance needs the space of the replaced files.</summary>
    public void OnFilesReplaced()
    {
        _haveValuesMoved = true;
        _notBefore = TimeSpan.Zero;
    }

    public void OnEnded(TimeSpan duration)
    {
        (_isCapturing, _notBefore) = (false, host.Now + (duration * PauseFactor));
        if (!Covers(_metadata.Index)) _retryAt = host.Now + s_pauseAfterFailure;
    }

    public void ResetCounters(SnapshotMetadata metadata)
    {
        (_metadata, _applied) = (metadata, (metadata.Index, metadata.Term));
        (_entriesSince, _bytesSince, _workerTimeSince) = (0, 0, TimeSpan.Zero);
        (_haveValuesMoved, _capturedBytes, _versionsBefore) = (false, replica.State.StoreBytes, store.Index.VersionsWritten);
    }

    public void TakeIfDue()
    {
        WaitsForCommandBoundary = false;
        if (_isCapturing || _applied.Index == 0) return;
        if (HasUnsavedUsers && host.Now >= _usersNotBefore && !WaitsForReplay)
        {
            (_savedUsers, _usersNotBefore) = (replica.State.View.Auth, host.Now + s_pauseForUsers);
            RequireCovering(_applied.Index);
        }

        var isIndexFull = (store.Files.MemtableFullness >= 1 || IsMemtableTooLarge || HasManyMemtables) && host.Now >= _retryAt;
        if (!(_isRequested || isIndexFull || ((IsDue() || IsLogTooLong) && !WaitsForReplay))) return;

        // The result of a processor (a user's command handler) can span several log entries, and a snapshot must not fall between them.
        WaitsForCommandBoundary = store.Outcomes.Parts.IsOpenAt(_applied.Index);
        if (WaitsForCommandBoundary) return;
        if (store.Files.WantsIndexFiles && !TrySealIndex()) return;
        ResetCounters(Metadata);
        if (snapshotFiles is null && !_isRequested)
        {
            // A node without a disk keeps no snapshots. It creates one when a follower needs it.
            host.Election.Tell(new SnapshotTaken(_applied.Index));
            return;
        }

        (_isCapturing, _isRequested) = (true, false);
        host.Maintenance.Tell(new TakeSnapshot(store.Files.CaptureOwn(), _metadata));
    }

    /// <summary>Seals the memtable, so that the snapshot flushes it. Returns false while a command is only partly applied.</summary>
    private bool TrySealIndex()
    {
        WaitsForCommandBoundary = !store.Current.IsIndexIdle;
        if (WaitsForCommandBoundary) return false;
        var state = replica.State;
        if (!state.View.Index.HasFiles)
            logger.LogInformation("{Node} is moving its {Keys} keys to index files.", replica.Name, state.View.Keys.Live);
        store.Files.SealIndex();
        storageStatus.State = store.Publish(state.AppliedIndex, state.AppliedTerm);
        store.NotifyPublished();
        return true;
    }

    /// <summary>
    /// Returns whether a regular snapshot is due. It needs a reason: enough entries, log bytes, key changes or worker time, a gain in disk
    /// space, or <see cref="IsWanted"/>. The pause after the last snapshot must also be over, except on a node without a disk whose
    /// in-memory log has grown by half the storage quota.
    /// </summary>
    private bool IsDue() =>
        (_entriesSince >= snapshotOptions.Entries || _bytesSince >= snapshotOptions.SizeBytes || WouldFreeDisk
            || store.Index.VersionsWritten - _versionsBefore >= Math.Max(MaxChanges, 2L * snapshotOptions.Entries)
            || (IsWanted && host.Now >= _retryAt) || (_workerTimeSince >= s_maxWorkerTime && _entriesSince > 0))
        && (host.Now >= _notBefore || (snapshotFiles is null && _bytesSince >= store.Limits.QuotaBytes / 2));
}
