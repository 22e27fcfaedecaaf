using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Storage;
using ActorQuorum.BackgroundTasks;
using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.Merges;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <summary>
/// The actor that owns a node's write-ahead log and state machine. It receives the Raft core's output from the <see cref="ElectionActor"/>,
/// and delegates to <see cref="LogWriter"/> to persist entries, <see cref="EntryApplier"/> to apply committed entries, and
/// <see cref="SnapshotTrigger"/> to start snapshots. It never blocks, because the log is written on a separate thread.
/// </summary>
internal sealed class StorageActor : TurnActor
{
    private static readonly TimeSpan s_idleBeforeSyncMarker = TimeSpan.FromSeconds(1);

    private readonly WritableStorageStatus _status;
    private readonly IndexEditQueue _indexEdits;
    private readonly StoreLimits _storeLimits;
    private readonly SnapshotFiles? _snapshotFiles;
    private readonly DiskSpaceAccount? _diskSpace;
    private readonly IndexWaiters _waiters = new();
    private readonly LogWriter _writer;
    private readonly SnapshotTrigger _snapshots;
    private readonly EntryApplier _applier;

    /// <summary>
    /// When the last batch of entries was passed to the log, or null if a sync marker already follows that batch. A sync marker is a log
    /// record, written when the node is idle, which confirms that the batch before it was flushed.
    /// </summary>
    private TimeSpan? _unmarkedSince = TimeSpan.Zero;
    private bool _isStopping;

    public StorageActor(ActorHost host, Replica replica, HandlerThread? handlers = null)
        : base(host, replica.Options.Limits.TurnMessages)
    {
        _status = replica.StorageStatus;
        _indexEdits = replica.Store.Files.IndexChanges;
        _storeLimits = replica.Store.Limits;
        _snapshotFiles = replica.Snapshots;
        _diskSpace = replica.Disk;
        _writer = new(host, replica.StorageStatus, replica.Log, replica.Disk, replica.Peers, replica.Metrics);
        _snapshots = new(
            host, replica.View, replica.SnapshotOptions, replica.StorageStatus, replica.Store, replica.Snapshots, replica.Disk,
            replica.StorageLogger);
        WriteStall stall = new(
            host, replica.View, replica.Health, replica.Store, replica.MaxMemtableBytes, replica.StorageLogger, _snapshots);
        LeaderStateResync resync = new(
            host, replica.View, replica.StorageStatus, replica.Store, replica.Snapshots, replica.Revisions, replica.StorageLogger,
            _snapshots);
        OutcomeCheck? outcomeCheck = handlers is null ? null : new(host, replica.View, replica.Store, replica.Logger, handlers);
        outcomeCheck?.ReportEarlierCrash();
        _applier = new(
            host, replica.View, replica.Options, replica.StorageStatus, replica.Store, replica.Snapshots, replica.Revisions,
            replica.Metrics, replica.StorageLogger, _waiters, _snapshots, stall, resync, outcomeCheck);
        host.IsStorageBusy = true;
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case PersistWork work: Persist(work); break;
            case OutcomesAppended(var index, var term, var ids): _waiters.AddOutcomes(index, term, ids); break;
            case ApplyWork(var entries): _applier.Add(entries); break;
            case DiscardCommandsChanged(var logged): _applier.SetDiscardCommands(logged); break;
            case IndexAdvanced: _applier.EndPause(); break;
            case ApplyMore: _applier.Continue(); break;
            case BackgroundWorkDone(var startedAt): _applier.OnBackgroundWorkDone(startedAt); break;
            case AwaitIndexes(var waits):
                foreach (var (id, index) in waits) _waiters.AddRead(id, index);
                _applier.Report();
                break;
            case NodeTick: OnTick(); break;

            // This message only wakes the actor: EndTurn measures the free disk space after every batch of messages.
            case MeasureSpace: break;
            case Inspection inspection: inspection.AddStorage(_writer.GatheringCount, _writer.WritingCount, _waiters.ReadCount); break;
            case SnapshotEnded(var duration):
                _snapshots.OnEnded(duration);
                _applier.EndPause();
                break;
            case SnapshotRequested: _snapshots.Request(); break;
            case SnapshotNeeded(var index): _snapshots.RequireCovering(index); break;
            case ValuesMoved: _snapshots.OnValuesMoved(); break;
            case FilesReplaced: _snapshots.OnFilesReplaced(); break;
            case LeaderStateRequired: _applier.AwaitLeaderState(); break;
            case InstallState install: _applier.Install(install); break;
            case StopStorage(var stopped):
                _isStopping = true;
                _writer.Close(stopped);
                break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        if (_isStopping) return;
        _writer.Start();

        // Background jobs have queued changes to the key index's files, and FreeMemory also publishes those changes.
        if (!_indexEdits.IsEmpty) _applier.FreeMemory();

        // Update the disk budget, and notify the NodeActor when the free space crosses a threshold. The budget sets space aside for the
        // next snapshot only if the newest one has references to data files.
        _diskSpace?.SnapshotBytes = _snapshotFiles?.Newest is { References: not null } newest ? newest.SizeBytes : 0;
        var space = _diskSpace?.Measure() ?? DiskSpace.Enough;
        _storeLimits.FreeDiskBytes = _diskSpace?.WritableBytes;
        if (space != _status.DiskSpace)
        {
            _status.DiskSpace = space;
            Host.Node.Tell(new DiskSpaceChanged());
        }

        if (_applier.AllowsSnapshot) _snapshots.TakeIfDue();

        // Ask the ClockActor for ticks only while there is work that no message would trigger: writing the sync marker, watching a nearly
        // full disk, freeing compacted versions, taking a snapshot (also to save changed users), or retrying a blocked entry.
        Host.IsStorageBusy = _unmarkedSince is not null || _diskSpace is { IsNearReserve: true } || _status.State.IsFreeing
            || _snapshots.IsWanted || _snapshots.HasUnsavedUsers || _applier.IsBlocked;
    }

    private void Persist(PersistWork work)
    {
        foreach (var accepted in work.Accepted) _waiters.AddCommand(accepted);
        _writer.Add(work.Persist);
        _unmarkedSince = Host.Now;
    }

    /// <summary>
    /// Does the work of an idle node: frees compacted versions, retries a blocked apply loop, and writes the log's sync marker.
    /// </summary>
    private void OnTick()
    {
        if (_status.State.IsFreeing) _applier.FreeMemory();
        if (_applier.IsBlocked) _applier.Continue();
        _applier.ThrottleLongReads();
        if (Host.Now - _unmarkedSince >= s_idleBeforeSyncMarker && _status.DiskSpace == DiskSpace.Enough
            && _writer.TryWriteSyncMarker())
            _unmarkedSince = null;
    }
}
