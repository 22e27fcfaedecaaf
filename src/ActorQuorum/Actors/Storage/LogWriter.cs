using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform.Threads;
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
internal sealed class LogWriter(ActorHost context, Replica node)
{
    private readonly IDiskThread _disk = context.StartDisk("disk");
    private readonly Lock _gate = new();
    private List<PersistRequest> _next = [];
    private List<PersistRequest> _writing = [];
    private (Action Write, Action Flush, Action Done)? _job;
    private Action? _closed;
    private TimeSpan _writeBeganAt;

    /// <summary>Only the thread that set this flag, or its disk job, may use the log and <see cref="_writing"/>.</summary>
    private bool _isBusy;

    public int GatheringCount => _next.Count;

    public int WritingCount => _writing.Count;

    public void Add(PersistRequest persist)
    {
        node.Disk?.Spend(GetSize(persist));
        lock (_gate)
        {
            if (_closed is null) _next.Add(persist);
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
    public bool TryMark()
    {
        if (_next.Count > 0 || !TryEnter()) return false;
        _disk.Run(node.Log.WriteSyncMark, Flush, WriteNext);
        return true;
    }

    /// <summary>Writes what was added, closes the log cleanly, and then calls <paramref name="closed"/>.</summary>
    public void Close(Action closed)
    {
        lock (_gate) _closed ??= closed;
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
            _isBusy = _next.Count > 0 || _closed is not null;
            if (!_isBusy) return;
            (_writing, _next) = (_next, _writing);
        }

        // All earlier batches are durable, so a batch without changes is durable at once.
        if (_writing.Count == 0) _disk.Run(node.Log.Close, node.Log.Dispose, _closed!);
        else if (_writing.TrueForAll(IsEmpty)) OnDurable();
        else WriteBatch();
    }

    private void WriteBatch()
    {
        _writeBeganAt = context.Now;
        context.LogWrite.Begin(_writeBeganAt);
        var (write, flush, done) = _job ??= (() => node.Log.Write(_writing), Flush, OnWritten);
        _disk.Run(write, flush, done);
    }

    private void Flush()
    {
        var startedAt = context.Now;
        node.Log.Flush();
        node.Tally.FsyncSeconds.Record((context.Now - startedAt).TotalSeconds);
    }

    private void OnWritten()
    {
        var sizeBytes = 0L;
        foreach (var persist in _writing) sizeBytes += GetSize(persist);
        node.Disk?.OnWritten(sizeBytes);
        var now = context.Now;
        node.View.RecentWrites.Add(sizeBytes, now - _writeBeganAt, now);
        OnDurable();
    }

    private void OnDurable()
    {
        var (last, trim) = (_writing[^1], node.Log.TakeTrimJob());
        node.View.LogSizeBytes = node.Log.SizeBytes;
        node.Tally.BatchEntries?.Record(_writing.Sum(persist => persist.Entries.Length));
        context.Election.Tell(new Persisted(last.LastIndex, last.Generation, last.Sequence));
        foreach (var persist in _writing)
        {
            foreach (var message in persist.OnceDurable)
            {
                var wasSent = node.Peers.Send(message);
                node.Tally.FindPeer(message.To)?.RecordSend(wasSent);
            }
        }

        if (context.LogWrite.End(context.Now)) context.Node.Tell(RoundEnded.Instance);

        // Delete the segments that a snapshot covers on the maintenance disk thread, so that the next flush is not delayed.
        if (trim is not null) context.Upkeep.Tell(new TrimLog(trim));
        _writing.Clear();
        WriteNext();
    }
}
