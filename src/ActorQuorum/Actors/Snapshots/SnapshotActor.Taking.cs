using ActorQuorum.Actors.Storage;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Snapshots;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <content>Writes snapshots of this node's state.</content>
internal sealed partial class SnapshotActor
{
    /// <summary>The number of bytes written per job. This bounds how long other jobs on the disk thread have to wait.</summary>
    private const int PieceBytes = 1 << 20;

    /// <summary>
    /// The number of bytes written between two flushes. Frequent flushes keep each one short, so the log's flush does not wait long.
    /// </summary>
    private const int FlushBytes = 4 << 20;

    private readonly ByteRateLimiter _writeRate;
    private SnapshotDraft? _draft;

    private void BeginDraft(IStateCapture capture, SnapshotMetadata metadata)
    {
        Core.Invariant.Check(_draft is null, "a second snapshot was started before the first was complete");
        var head = new SnapshotHeader(_files.ClusterId, 0, metadata, _node.Clock.GetUtcNow());
        _draft = new(capture, head, [.. _waiting], _context.Now);
        _waiting.Clear();
    }

    private void ContinueWriting()
    {
        if (_draft is not { IsBusy: false } draft || !_writeRate.HasCapacity(_context.Now)) return;
        draft.IsBusy = true;
        _disk.Run(
            () => RunGuarded(draft, () => WritePiece(draft)),
            () => RunGuarded(draft, () => FlushPiece(draft)),
            () => OnPieceWritten(draft));
    }

    /// <summary>Runs work on the disk thread. If the disk is full, only the snapshot fails, and the node keeps running.</summary>
    private static void RunGuarded(SnapshotDraft draft, Action work)
    {
        if (draft.IsDiskFull) return;
        try
        {
            work();
        }
        catch (DiskFullException)
        {
            draft.IsDiskFull = true;
        }
    }

    private void WritePiece(SnapshotDraft draft)
    {
        // A snapshot may use half of the reserved disk space, because the log can be trimmed once the snapshot is written.
        if (!LeavesFree(PieceBytes, _node.ReserveBytes / 2)) throw new DiskFullException(_files.GetTempPath(draft.Head.Metadata.Index));
        draft.Writer ??= _files.Begin(draft.Head);
        var before = draft.Writer.FileBytes;
        draft.HasMore = draft.Capture.WriteNext(draft.Writer, PieceBytes);
        if (!draft.HasMore) draft.Writer.Complete();
        draft.PieceBytes = draft.Writer.FileBytes - before;
        draft.UnflushedBytes += draft.PieceBytes;
    }

    private static void FlushPiece(SnapshotDraft draft)
    {
        if (draft.HasMore && draft.UnflushedBytes < FlushBytes) return;
        draft.Writer!.Flush();
        draft.UnflushedBytes = 0;
    }

    private void OnPieceWritten(SnapshotDraft draft)
    {
        draft.IsBusy = false;
        _writeRate.Spend(draft.PieceBytes);
        if (draft.IsDiskFull) AbandonDraft(draft);
        else if (!draft.HasMore) Place(draft);
    }

    private void Place(SnapshotDraft draft)
    {
        draft.IsBusy = true;
        draft.Capture.Dispose();
        var sizeBytes = draft.Writer!.FileBytes;
        draft.Writer.Dispose();
        _disk.Run(
            () => draft.Placed = _files.Commit(draft.Head, _files.GetTempPath(draft.Head.Metadata.Index), sizeBytes),
            () => OnPlaced(draft, sizeBytes));
    }

    private void OnPlaced(SnapshotDraft draft, long sizeBytes)
    {
        EndDraft();
        var elapsed = _context.Now - draft.StartedAt;
        _logger.LogInformation(
            "{Node} took a snapshot up to entry {Index}: {Bytes} bytes in {Seconds:0.0} s.",
            _node.Name, draft.Head.Metadata.Index, sizeBytes, elapsed.TotalSeconds);
        if (_isPersistent) _context.Election.Tell(new SnapshotTaken(draft.Head.Metadata.Index));
        _context.Storage.Tell(new SnapshotEnded(elapsed));
        foreach (var request in draft.Exports) BeginExport(request, draft.Placed!);
        BeginQueued();
        if (_incoming is null) _disk.Run(() => _files.DeleteParts(except: null), static () => { });
        CleanUp();
    }

    private void AbandonDraft(SnapshotDraft draft)
    {
        var why = DescribeDiskFull(_files.GetTempPath(draft.Head.Metadata.Index));
        EndDraft();
        draft.Capture.Dispose();
        draft.Writer?.Dispose();
        _disk.Run(() => _files.Files.Delete(_files.GetTempPath(draft.Head.Metadata.Index)), static () => { });
        _logger.LogWarning(
            "{Node} could not finish a snapshot: {Reason}. It will retry later. Until then, its log will keep growing.", _node.Name, why);
        _context.Storage.Tell(new SnapshotEnded(_context.Now - draft.StartedAt));
        foreach (var request in draft.Exports) request.Failed(QuorumError.NoSpace, why);
        CancelSupersededExports();
        foreach (var to in _queued.Keys) _context.Election.Tell(new SnapshotFailed(to));
        _queued.Clear();
    }

    private void EndDraft()
    {
        _draft = null;
        _waitingSince = _context.Now;
    }

    private sealed class SnapshotDraft(IStateCapture capture, SnapshotHeader head, List<ExportRequest> exports, TimeSpan startedAt)
    {
        public IStateCapture Capture { get; } = capture;

        public SnapshotHeader Head { get; } = head;

        public List<ExportRequest> Exports { get; } = exports;

        public TimeSpan StartedAt { get; } = startedAt;

        public SnapshotWriter? Writer { get; set; }

        public SnapshotFile? Placed { get; set; }

        public bool IsDiskFull { get; set; }

        public bool IsBusy { get; set; }

        public bool HasMore { get; set; } = true;

        public long PieceBytes { get; set; }

        public long UnflushedBytes { get; set; }
    }
}
