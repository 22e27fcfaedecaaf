using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Writes snapshots of this node's state to disk. It runs in the <see cref="MaintenanceActor"/>, when <c>SnapshotTrigger</c> has
/// captured a state.
/// </summary>
/// <remarks>
/// The snapshot is written to a temporary file in rate-limited pieces, so that other disk jobs can run in between, and is then flushed and
/// renamed into place. Afterwards the Raft core is notified, so that it can truncate the log. If the disk is full, a value is corrupt or a
/// file is locked, only the snapshot fails and the node keeps running.
/// </remarks>
internal sealed class SnapshotTaker(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, SnapshotOptions snapshotOptions,
    SnapshotFiles? snapshotFiles, DiskSpaceAccount? diskSpace, ILogger logger, MaintenanceDiskQueue disk,
    BlockedMaintenanceReporter blocked)
{
    /// <summary>
    /// Progress is logged each time this many bytes of SSTables are written, which happens only when a large store first moves its keys to
    /// disk.
    /// </summary>
    private const long ProgressBytes = 96 << 20;

    private readonly Throttle _warningThrottle = new(TimeSpan.FromMinutes(1));
    private readonly ByteRateLimiter _writeRate = new(snapshotOptions.RateBytes);
    private SnapshotDraft? _draft;
    private long _previousIndex = replica.FirstSnapshot.Index;

    /// <summary>Raised with the new snapshot.</summary>
    public event Action<SnapshotFile>? Committed;

    /// <summary>Raised with the reason if the disk is full, a value is corrupt, or another process has locked the file.</summary>
    public event Action<string>? Abandoned;

    /// <summary>The last entry of the snapshot that is being written. Null if there is none.</summary>
    public long? InProgressIndex => _draft?.Header.Index;

    public void Begin(IStateCapture capture, SnapshotMetadata metadata)
    {
        Invariant.Check(_draft is null, "a second snapshot was started before the first was complete");

        // The zero is the Raft group, of which there is only one.
        var header = new SnapshotHeader(disk.Snapshots.ClusterId, 0, metadata, host.Time.GetUtcNow())
        {
            HasReferences = capture.AllowsReferences,
        };
        _draft = new(capture, header, disk.Snapshots.GetTempPath(header.Index), host.Now);
    }

    public void Continue()
    {
        if (_draft is not { IsBusy: false } draft) return;
        if (!draft.HasMore && !disk.Snapshots.WouldReplaceOpenFile(draft.Header.Index)) Commit(draft);
        if (!draft.HasMore || !_writeRate.HasCapacity(host.Now)) return;
        draft.IsBusy = true;
        disk.Run(
            () => RunGuarded(draft, () => WritePiece(draft)),
            () => RunGuarded(draft, () => FlushPiece(draft)),
            () => OnPieceWritten(draft));
    }

    /// <summary>Runs work on the disk thread, and records in the draft the errors that fail only the snapshot.</summary>
    private void RunGuarded(SnapshotDraft draft, Action work)
    {
        if (draft.Failure is not null) return;
        try
        {
            work();
        }
        catch (DiskFullException)
        {
            draft.Failure = disk.DescribeDiskFull(draft.TempPath);
            draft.IsDiskFull = true;
        }
        catch (Exception e) when (e is ValueUnavailableException or FileHeldException)
        {
            draft.Failure = e.Message.TrimEnd('.');
        }
    }

    private void WritePiece(SnapshotDraft draft)
    {
        if (draft.Writer is null)
        {
            if (draft.Header.HasReferences) replica.Values!.WriteBuffer.WriteAll();
            RequireFreeSpace(draft, 0);
            draft.Writer = disk.Snapshots.Begin(draft.Header);
            draft.Writer.RequireFreeSpace = bytes => RequireFreeSpace(draft, bytes);
            draft.References = draft.Header.HasReferences ? new(draft.Writer) : null;
        }

        var before = draft.Writer.FileBytes + draft.Capture.IndexBytes;
        draft.HasMore = draft.Capture.WriteNext(draft.References ?? (ISnapshotSink)draft.Writer, MaintenanceDiskQueue.PieceBytes);
        if (!draft.HasMore)
        {
            draft.References?.Complete();
            draft.Writer.Complete();
        }

        draft.PieceBytes = draft.Writer.FileBytes + draft.Capture.IndexBytes - before;
        draft.UnflushedBytes += draft.PieceBytes;
    }

    /// <summary>
    /// Throws unless this many bytes can be written. A snapshot may use half of the disk reserve (the space set aside for maintenance),
    /// because it lets the log be trimmed. If the keys are in SSTables it may use more, because the SSTables that merges have replaced can
    /// be deleted only after a new snapshot.
    /// </summary>
    private void RequireFreeSpace(SnapshotDraft draft, long bytes)
    {
        var listsFiles = replica.State.View.Index.HasFiles;
        var keptBytes = listsFiles ? replica.Values!.Options.ManifestReserveBytes : storageOptions.ReserveBytes / 2;
        if (!disk.LeavesFree(bytes, keptBytes)) throw new DiskFullException(draft.TempPath);
    }

    private void FlushPiece(SnapshotDraft draft)
    {
        if (draft.HasMore && draft.UnflushedBytes < MaintenanceDiskQueue.FlushBytes) return;

        // The values must be durable before a snapshot that refers to them replaces the log.
        if (!draft.HasMore && draft.Header.HasReferences) replica.Values!.Writer.Flush();
        draft.Writer!.Flush();
        draft.UnflushedBytes = 0;
    }

    private void OnPieceWritten(SnapshotDraft draft)
    {
        draft.IsBusy = false;
        _writeRate.Spend(draft.PieceBytes);
        if (draft.Capture.IndexBytes / ProgressBytes > (draft.Capture.IndexBytes - draft.PieceBytes) / ProgressBytes && draft.HasMore)
        {
            logger.LogInformation(
                "{Node} has written about {MiB} MiB of keys to index files so far.", replica.Name, draft.Capture.IndexBytes >> 20);
        }

        if (draft.Failure is { } why) AbandonDraft(draft, why);
    }

    private void Commit(SnapshotDraft draft)
    {
        draft.IsBusy = true;

        // If the snapshot lists SSTables, keep the capture that pins them until the snapshot is committed.
        if (draft.References?.References.Keys is null) draft.Capture.Dispose();
        var sizeBytes = draft.Writer!.FileBytes;
        draft.Writer.Dispose();
        disk.Run(
            () => RunGuarded(draft, () => draft.Committed = disk.Snapshots.Commit(
                draft.Header, draft.TempPath, sizeBytes, draft.References?.References, LockedFileRetry.ShortWait)),
            () =>
            {
                if (draft.Failure is { } why) AbandonDraft(draft, why);
                else OnCommitted(draft, sizeBytes);
            });
    }

    private void OnCommitted(SnapshotDraft draft, long sizeBytes)
    {
        _draft = null;
        draft.Capture.Dispose();
        var elapsed = host.Now - draft.StartedAt;
        logger.LogInformation(
            "{Node} took a snapshot up to entry {Index}: {Bytes} bytes in {Seconds:0.0} s.",
            replica.Name, draft.Header.Index, sizeBytes, elapsed.TotalSeconds);
        if (snapshotFiles is not null) host.Election.Tell(new SnapshotTaken(draft.Header.Index));

        // If the disk needs the log's space, have the core drop the entries (EntryUnusable). It drops only those up to the previous
        // snapshot, so that followers that are slightly behind still find the entries they need.
        if (diskSpace?.MustTruncateLog(replica.LogSizeBytes) == true) host.Election.Tell(new EntryUnusable(_previousIndex));
        _previousIndex = draft.Header.Index;
        host.Storage.Tell(new SnapshotEnded(elapsed));

        // If the committed snapshot is the one that this draft wrote, tell the store which files it refers to.
        if (draft.References?.References is { } own && own == draft.Committed!.References) draft.Capture.OnCommitted(own);
        blocked.Clear(MaintenanceWork.Snapshot);
        Committed?.Invoke(draft.Committed!);
        disk.CleanUp();
    }

    private void AbandonDraft(SnapshotDraft draft, string why)
    {
        _draft = null;
        draft.Capture.Dispose();
        draft.Writer?.Dispose();
        disk.Run(() => disk.Snapshots.Leftovers.Delete(draft.TempPath));
        if (_warningThrottle.Allows(host.Now))
        {
            logger.LogWarning(
                "{Node} could not finish a snapshot: {Reason}. It will retry later, and its log keeps growing until then.",
                replica.Name, why);
        }

        host.Storage.Tell(new SnapshotEnded(host.Now - draft.StartedAt));
        if (draft.IsDiskFull)
            blocked.Report(MaintenanceWork.Snapshot, $"the disk has {diskSpace?.FreeBytes >> 20} MiB free, which is too little");
        Abandoned?.Invoke(why);
    }

    /// <summary>The progress of the snapshot that is being written.</summary>
    private sealed class SnapshotDraft(IStateCapture capture, SnapshotHeader header, string tempPath, TimeSpan startedAt)
    {
        public IStateCapture Capture { get; } = capture;

        public SnapshotHeader Header { get; } = header;

        public string TempPath { get; } = tempPath;

        public TimeSpan StartedAt { get; } = startedAt;

        public SnapshotWriter? Writer { get; set; }

        public SnapshotFile? Committed { get; set; }

        /// <summary>Writes references to value files and SSTables instead of their content. Null for a self-contained snapshot.</summary>
        public ReferenceWriter? References { get; set; }

        public string? Failure { get; set; }

        public bool IsDiskFull { get; set; }

        public bool IsBusy { get; set; }

        public bool HasMore { get; set; } = true;

        public long PieceBytes { get; set; }

        public long UnflushedBytes { get; set; }
    }
}
