using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.NodeState;
using ActorQuorum.Platform.Files;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Writes snapshots of this node's state.</summary>
internal sealed class SnapshotTaker(NodeContext context, NodeSetup node, SnapshotDisk disk)
{
    private readonly ByteRateLimiter _writeRate = new(node.SnapshotOptions.RateBytes);
    private SnapshotDraft? _draft;

    /// <summary>Raised with the new snapshot.</summary>
    public event Action<SnapshotFile>? Placed;

    /// <summary>Raised with the reason if the disk has no room for the snapshot.</summary>
    public event Action<string>? Abandoned;

    /// <summary>The last entry of the snapshot that is being written. Null if there is none.</summary>
    public long? DraftIndex => _draft?.Head.Index;

    public void Begin(IStateCapture capture, SnapshotMetadata metadata)
    {
        Invariant.Check(_draft is null, "a second snapshot was started before the first was complete");
        var head = new SnapshotHeader(disk.Snapshots.ClusterId, 0, metadata, context.Time.GetUtcNow());
        _draft = new(capture, head, context.Now);
    }

    public void Continue()
    {
        if (_draft is not { IsBusy: false } draft) return;
        if (!draft.HasMore && !disk.Snapshots.WouldReplaceOpenFile(draft.Head.Index)) Place(draft);
        if (!draft.HasMore || !_writeRate.HasCapacity(context.Now)) return;
        draft.IsBusy = true;
        disk.Run(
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
        if (!disk.LeavesFree(SnapshotDisk.PieceBytes, node.Options.Log.ReserveBytes / 2))
            throw new DiskFullException(disk.Snapshots.GetTempPath(draft.Head.Metadata.Index));
        draft.Writer ??= disk.Snapshots.Begin(draft.Head);
        var before = draft.Writer.FileBytes;
        draft.HasMore = draft.Capture.WriteNext(draft.Writer, SnapshotDisk.PieceBytes);
        if (!draft.HasMore) draft.Writer.Complete();
        draft.PieceBytes = draft.Writer.FileBytes - before;
        draft.UnflushedBytes += draft.PieceBytes;
    }

    private static void FlushPiece(SnapshotDraft draft)
    {
        if (draft.HasMore && draft.UnflushedBytes < SnapshotDisk.FlushBytes) return;
        draft.Writer!.Flush();
        draft.UnflushedBytes = 0;
    }

    private void OnPieceWritten(SnapshotDraft draft)
    {
        draft.IsBusy = false;
        _writeRate.Spend(draft.PieceBytes);
        if (draft.IsDiskFull) AbandonDraft(draft);
    }

    private void Place(SnapshotDraft draft)
    {
        draft.IsBusy = true;
        draft.Capture.Dispose();
        var sizeBytes = draft.Writer!.FileBytes;
        draft.Writer.Dispose();
        disk.Run(
            () => draft.Placed = disk.Snapshots.Commit(draft.Head, disk.Snapshots.GetTempPath(draft.Head.Metadata.Index), sizeBytes),
            () => OnPlaced(draft, sizeBytes));
    }

    private void OnPlaced(SnapshotDraft draft, long sizeBytes)
    {
        _draft = null;
        var elapsed = context.Now - draft.StartedAt;
        node.StorageLogger.LogInformation(
            "{Node} took a snapshot up to entry {Index}: {Bytes} bytes in {Seconds:0.0} s.",
            node.Name, draft.Head.Metadata.Index, sizeBytes, elapsed.TotalSeconds);
        if (node.Snapshots is not null) context.Election.Tell(new SnapshotTaken(draft.Head.Metadata.Index));
        context.Storage.Tell(new SnapshotEnded(elapsed));
        Placed?.Invoke(draft.Placed!);
        disk.CleanUp();
    }

    private void AbandonDraft(SnapshotDraft draft)
    {
        var why = disk.DescribeDiskFull(disk.Snapshots.GetTempPath(draft.Head.Metadata.Index));
        _draft = null;
        draft.Capture.Dispose();
        draft.Writer?.Dispose();
        disk.Run(() => disk.Snapshots.Files.Delete(disk.Snapshots.GetTempPath(draft.Head.Metadata.Index)));
        node.StorageLogger.LogWarning(
            "{Node} could not finish a snapshot: {Reason}. It will retry later. Until then, its log will keep growing.",
            node.Name, why);
        context.Storage.Tell(new SnapshotEnded(context.Now - draft.StartedAt));
        Abandoned?.Invoke(why);
    }

    private sealed class SnapshotDraft(IStateCapture capture, SnapshotHeader head, TimeSpan startedAt)
    {
        public IStateCapture Capture { get; } = capture;

        public SnapshotHeader Head { get; } = head;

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
