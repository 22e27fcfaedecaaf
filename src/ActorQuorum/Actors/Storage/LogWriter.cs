using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Writes the Raft log for the <see cref="StorageActor"/> with group commit: one batch is written and flushed on the disk thread while the
/// next is collected, so a slow disk leads to larger batches.
/// </summary>
/// <remarks>
/// Without going through the actor, the disk thread reports a durable batch to the Raft core, sends the messages that had to wait for the
/// flush, and starts the next batch.
/// </remarks>
internal sealed class LogWriter(
    ActorHost host, WritableStorageStatus storageStatus, ILogStore log, DiskSpaceAccount? diskSpace, IPeers peers, NodeMetrics metrics)
{
    private readonly IDiskThread _disk = host.StartDiskThread("disk");
    private readonly Lock _gate = new();
    private List<PersistRequest> _next = [];
    private List<PersistRequest> _writing = [];
    private (Action Write, Action Flush, Action Done)? _job;
    private Action? _onClosed;
    private TimeSpan _writeBeganAt;

    /// <summary>Only the thread that set this flag, or its disk job, may use the log and <see cref="_writing"/>.</summary>
    private bool _isBusy;

    /// <summary>The number of writes that wait for the next batch.</summary>
    public int GatheringCount => _next.Count;

    public int WritingCount => _writing.Count;

    public void Add(PersistRequest persist)
    {
        diskSpace?.ChargeWrite(GetSize(persist));
        lock (_gate)
        {
            if (_onClosed is null) _next.Add(persist);
        }
    }

    /// <summary>Starts to write what was added, unless the disk is busy.</summary>
    public void Start()
    {
        if (TryEnter()) WriteNext();
    }

    /// <summary>
    /// Writes a sync marker, which records in the log that the last batch was flushed. Returns false if the disk has other work.
    /// </summary>
    public bool TryWriteSyncMarker()
    {
        if (_next.Count > 0 || !TryEnter()) return false;
        _disk.Run(log.WriteSyncMark, Flush, WriteNext);
        return true;
    }

    /// <summary>Writes what was added, closes the log cleanly, and then calls <paramref name="onClosed"/>.</summary>
    public void Close(Action onClosed)
    {
        lock (_gate) _onClosed ??= onClosed;
        Start();
    }

    private static bool IsEmpty(PersistRequest persist) => persist is { State: null, Base: null, TruncateFrom: 0, Entries.IsEmpty: true };

    private static long GetSize(PersistRequest persist)
    {
        var sizeBytes = 0L;
        foreach (var entry in persist.Entries) sizeBytes += entry.SizeBytes;
        return sizeBytes;
    }

    private bool TryEnter()
    {
        lock (_gate)
        {
            if (_isBusy) return false;
            _isBusy = true;
            return true;
        }
    }

    private void WriteNext()
    {
        lock (_gate)
        {
            _isBusy = _next.Count > 0 || _onClosed is not null;
            if (!_isBusy) return;
            (_writing, _next) = (_next, _writing);
        }

        // An empty batch means that the log is closing. A batch without changes is durable at once, because all earlier batches are.
        if (_writing.Count == 0) _disk.Run(log.Close, log.Dispose, _onClosed!);
        else if (_writing.TrueForAll(IsEmpty)) OnDurable();
        else WriteBatch();
    }

    private void WriteBatch()
    {
        _writeBeganAt = host.Now;
        host.LogWrite.Begin(_writeBeganAt);
        var (write, flush, done) = _job ??= (() => log.Write(_writing), Flush, OnWritten);
        _disk.Run(write, flush, done);
    }

    private void Flush()
    {
        var startedAt = host.Now;
        log.Flush();
        metrics.FsyncSeconds.Record((host.Now - startedAt).TotalSeconds);
    }

    private void OnWritten()
    {
        var sizeBytes = 0L;
        foreach (var persist in _writing) sizeBytes += GetSize(persist);
        diskSpace?.OnWritten(sizeBytes);
        var now = host.Now;
        storageStatus.RecentWrites.Add(sizeBytes, now - _writeBeganAt, now);
        OnDurable();
    }

    private void OnDurable()
    {
        var (last, trim) = (_writing[^1], log.TakeTrimJob());
        storageStatus.LogSizeBytes = log.SizeBytes;
        metrics.BatchEntries?.Record(_writing.Sum(persist => persist.Entries.Length));
        host.Election.Tell(new Persisted(last.LastIndex, last.Generation, last.Sequence));
        foreach (var persist in _writing)
        {
            foreach (var message in persist.OnceDurable)
            {
                var wasSent = peers.Send(message);
                metrics.FindPeer(message.To)?.RecordSend(wasSent);
            }
        }

        if (host.LogWrite.End(host.Now)) host.Node.Tell(LogWriteCompleted.Instance);

        // Delete the segments that a snapshot covers on the maintenance disk thread, so that the next flush is not delayed.
        if (trim is not null) host.Maintenance.Tell(new TrimLog(trim));
        _writing.Clear();
        WriteNext();
    }
}
