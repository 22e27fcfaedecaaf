using ActorQuorum.Actors.Startup;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using ActorQuorum.Hosting;
using ActorQuorum.KeyValues;
using ActorQuorum.Log;
using ActorQuorum.Metrics;
using ActorQuorum.Remoting;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Owns the log on disk and the state machine. It never blocks: the disk thread writes one batch while the next one is collected, so a slow
/// disk leads to larger batches. Also sends the messages that had to wait for the disk.
/// </summary>
internal sealed partial class StorageActor(
    ILogStore log, IStateMachine machine, IDiskThread disk, IPeers peers, NodeContext context, NodeTally tally,
    SnapshotTrigger snapshots, int turnLimit)
    : TurnActor(context.Environment, turnLimit)
{
    private readonly PriorityQueue<ViewRequest, long> _waitingViews = new();
    private List<PersistRequest> _nextBatch = [];
    private List<PersistRequest> _writing = [];
    private bool _isDiskBusy;
    private bool _isClosed;
    private Action? _stopped;
    private DiskSpace _diskSpace;

    protected override void Handle(object message)
    {
        switch (message)
        {
            case PersistWork(var persist): if (_stopped is null) _nextBatch.Add(persist); break;
            case ApplyWork work: Apply(work); break;
            case ApplyMore: ContinueApplying(); break;
            case BackgroundWorkDone(var startedAt): OnBackgroundWorkDone(startedAt); break;
            case ViewRequest request: OnViewRequest(request); break;
            case BatchDurable: OnBatchDurable(); break;
            case CheckSpace: OnCheckSpace(); break;
            case MeasureSpace: ReportDiskCondition(); break;
            case MarkLog: Mark(); break;
            case LogMarked: _isDiskBusy = false; break;
            case InspectStorage(var inspection):
                inspection.AddStorage(_nextBatch.Count, _writing.Count, _waitingViews.Count);
                break;
            case SnapshotEnded(var duration): OnSnapshotEnded(duration); break;
            case SnapshotRequested: _isSnapshotRequested = true; TakeSnapshotIfDue(); break;
            case InstallState install: Install(install); break;
            case StopStorage(var stopped): _stopped ??= stopped; break;
            case LogClosed: OnLogClosed(); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        if (_isDiskBusy || _isClosed) return;
        if (_nextBatch.Count > 0) WriteBatch();

        // Check for a pending stop now, because an empty batch completes synchronously and no message will wake the actor again.
        if (!_isDiskBusy && _stopped is not null) CloseLog();
    }

    /// <summary>Writes a flush mark after the last batch, unless the disk is busy or low on space.</summary>
    private void Mark()
    {
        if (_isDiskBusy || _isClosed || _diskSpace != DiskSpace.Enough || _nextBatch.Count > 0) return;
        _isDiskBusy = true;
        context.UnmarkedSince = null;
        disk.Run(log.WriteSyncMark, Flush, () => context.Storage.Tell(LogMarked.Instance));
    }

    private void WriteBatch()
    {
        (_writing, _nextBatch) = (_nextBatch, _writing);
        _isDiskBusy = true;

        // The disk is idle, so all earlier batches are durable and an empty batch can complete immediately.
        if (_writing.TrueForAll(IsEmpty))
        {
            OnBatchDurable();
            return;
        }

        context.UnmarkedSince = context.Now;
        disk.Run(() => log.Write(_writing), Flush, () => context.Storage.Tell(BatchDurable.Instance));
    }

    /// <summary>Runs on the disk thread.</summary>
    private void Flush()
    {
        var startedAt = context.Now;
        log.Flush();
        tally.FsyncSeconds.Record((context.Now - startedAt).TotalSeconds);
    }

    private static bool IsEmpty(PersistRequest persist) => persist is { State: null, Base: null, TruncateFrom: 0, Entries.IsEmpty: true };

    private void OnBatchDurable()
    {
        _isDiskBusy = false;
        var last = _writing[^1];
        tally.BatchEntries?.Record(_writing.Sum(persist => persist.Entries.Length));
        context.Election.Tell(new Persisted(last.LastIndex, last.Generation, last.Sequence));
        foreach (var persist in _writing)
            foreach (var message in persist.OnceDurable)
                tally.FindPeer(message.To)?.RecordSend(peers.Send(message));
        tally.LogSizeBytes = log.SizeBytes;
        ReportDiskCondition();
        _writing.Clear();
        Trim();
    }

    private void ReportDiskCondition()
    {
        var space = context.MeasureDisk();
        if (space == _diskSpace) return;
        _diskSpace = space;
        context.Node.Tell(new DiskCondition(space));
    }

    private void OnCheckSpace()
    {
        ReportDiskCondition();
        machine.FreeMemory();
        PublishStateMetrics();
        TakeSnapshotIfDue();
    }

    private void SendReadyViews()
    {
        while (_waitingViews.TryPeek(out var request, out var index) && index <= _appliedIndex) SendView(_waitingViews.Dequeue());
    }

    private void OnViewRequest(ViewRequest request)
    {
        if (request.Index <= _appliedIndex) SendView(request);
        else _waitingViews.Enqueue(request, request.Index);
    }

    /// <summary>Sends an immutable view of the state, which the caller can read outside the actor for as long as it needs.</summary>
    private void SendView(ViewRequest request) => context.Node.Tell(new ViewReady(request.RequestIds, machine.View));

    private void CloseLog()
    {
        _isDiskBusy = true;
        disk.Run(log.Close, log.Dispose, () => context.Storage.Tell(LogClosed.Instance));
    }

    private void OnLogClosed()
    {
        _isClosed = true;
        _stopped?.Invoke();
    }
}
