using ActorQuorum.Actors.Indexes;
using ActorQuorum.Actors.Maintenance;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Actors.Values;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors;

/// <summary>
/// The actor for a node's background maintenance. It takes, sends, receives and exports snapshots, hashes the state, and maintains the
/// value files and SSTables.
/// </summary>
/// <remarks>
/// Each job belongs to a component that never blocks: after each batch of messages, <see cref="EndTurn"/> lets every component queue its
/// next step on one shared disk thread. The Raft core decides who needs a snapshot and whether a received one is installed. The actor's
/// path and dispatcher are named <c>snapshots</c>, because peers, metrics and settings use that name.
/// </remarks>
internal sealed class MaintenanceActor : TurnActor
{
    private readonly MaintenanceDiskQueue _disk;
    private readonly SnapshotTaker _taker;
    private readonly SnapshotSender _sender;
    private readonly SnapshotReceiver _receiver;
    private readonly SnapshotExporter _exporter;
    private readonly StateHasher _hasher;
    private readonly ValueFileMaintenance? _values;
    private readonly IndexMaintenance? _index;
    private readonly DataFileMonitor? _files;
    private readonly FilePurger _purger;
    private readonly Func<DivergedStateBackup> _createBackup;

    public MaintenanceActor(ActorHost host, Replica replica)
        : base(host, replica.Options.Limits.TurnMessages)
    {
        _disk = new(host, replica.View, replica.Options.Log, replica.Snapshots, () => _sender!.IsBusy || _exporter!.HasWaiting);
        BlockedMaintenanceReporter blocked = new(host, replica.View, replica.MaintenanceStatus, replica.Problems);
        _taker = new(
            host, replica.View, replica.Options.Log, replica.SnapshotOptions, replica.Snapshots, replica.Disk,
            replica.StorageLogger, _disk, blocked);
        _sender = new(host, replica.View, replica.SnapshotOptions, replica.Peers, replica.StorageLogger, _disk, _taker);
        TransferSpaceReclaimer space = new(replica.View, replica.Options.Log, replica.Disk, replica.StorageLogger, _disk);
        CatchUpMonitor catchUp = new(host, replica.View, replica.MaintenanceStatus, replica.Problems);
        _receiver = new(
            host, replica.View, replica.Options.Log, replica.Store.Commands, replica.Store.BeginRestore,
            replica.Snapshots, replica.Disk, replica.Peers, replica.Reload, replica.StorageLogger, _disk, space, catchUp);
        _exporter = new(host, replica.View, replica.StorageLogger, _disk, _taker);
        _hasher = new(host, replica.SnapshotOptions, _disk);
        _createBackup = () => new(host, replica.View, replica.Options, replica.StorageLogger, _disk);
        if (replica.View.Values is { } values) _values = new(host, replica, _disk, _taker, values);
        if (_values is not null) _index = new(host, replica, _disk, _taker, _values.Reclaimer, blocked);
        _purger = new(
            host, replica.View, replica.Options, replica.MaintenanceStatus, replica.View.Values, replica.Storage.Log, replica.StorageLogger,
            _disk, _values?.Reclaimer, _index?.Reclaimer);
        _index?.Reclaimer.IsSweepNeeded = _purger.IsSweepNeeded;
        if (replica.Storage.Guard is { } guard) _files = new(
            host, replica.View, replica.Options, replica.Storage.Checks, replica.Revisions, replica.Reload, replica.StorageLogger, _disk,
            _taker, guard);
        _files?.Start();
        _taker.Committed += snapshot =>
        {
            _exporter.OnSnapshotCommitted(snapshot);
            _sender.BeginQueued();
            _receiver.DeleteLeftovers();
        };
        _taker.Abandoned += why =>
        {
            _exporter.OnAbandoned(why);
            _sender.FailQueued();
        };
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case TakeSnapshot(var capture, var metadata):
                _taker.Begin(capture, metadata);
                _exporter.OnSnapshotStarted();
                break;
            case SendSnapshot request: _sender.OnSendSnapshot(request); break;
            case CancelSnapshotTransfer(var to): _sender.OnCancelled(to); break;
            case FromPeer(var from, SnapshotProgress progress): _sender.OnProgress(from, progress); break;
            case FromPeer(var from, SnapshotOffer offer): _receiver.OnOffer(from, offer); break;
            case FromPeer(var from, SnapshotChunk chunk): _receiver.OnChunk(from, chunk); break;
            case FromPeer(var from, SnapshotWanted(var index)): _sender.OnFollowerRequest(from, index); break;
            case FromPeer(var from, SnapshotBaseWanted): _receiver.OnBaseWanted(from); break;
            case FromPeer(var from, SnapshotBase known): _sender.OnBase(from, known); break;
            case FromPeer { Message: IndexRangeRequest or IndexRangeReply } received: _index?.Handle(received); break;
            case FromPeer { Message: ValueMessage } received: _values?.Handle(received); break;
            case SnapshotDecided(var install): _receiver.OnSnapshotDecided(install); break;
            case ExportSnapshot(var request): _exporter.OnExport(request); break;
            case CancelExport(var request): _exporter.OnExportCancelled(request); break;
            case ExportEnded(var export): _exporter.OnExportEnded(export); break;
            case HashState work: _hasher.Begin(work); break;
            case SetStateAside: _exporter.OnExport(_createBackup().CreateRequest()); break;
            case PurgeRequested(var revision): _purger.Request(revision); break;
            case TrimLog(var trim): _disk.Run(trim); break;
            case MaintenanceJobCompleted: _disk.OnJobCompleted(); break;
            case NodeTick: break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        _files?.Continue();

        // There are no data files to maintain after the receiver has deleted them to free space for a snapshot.
        if (!_receiver.HasDiscarded)
        {
            _values?.Continue();
            _index?.Continue(_receiver.IsReceiving);
            _purger.Continue();
        }

        _taker.Continue();
        _sender.Continue();
        _hasher.Continue();
        _receiver.Continue();
        _exporter.Continue();
        Host.IsMaintenanceBusy = _taker.InProgressIndex is not null || _sender.IsBusy || _hasher.IsBusy || _receiver.IsBusy
            || _exporter.IsBusy || _purger.IsBusy || _values?.IsBusy == true;
    }
}
