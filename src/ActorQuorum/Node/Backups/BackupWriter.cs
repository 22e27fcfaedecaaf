using System.Diagnostics;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Writes one backup for <see cref="AutomaticBackups"/>: copies an exported snapshot to a temporary file at a limited rate, verifies the
/// file, and renames it. The calls block.
/// </summary>
/// <param name="folder">The folder.</param>
/// <param name="options">The node's settings.</param>
/// <param name="getFreeBytes">Measures the free space of a directory.</param>
/// <param name="time">The node's clock.</param>
/// <param name="onProgress">Called whenever the disk has made progress, for the watchdog.</param>
internal sealed class BackupWriter(
    BackupFolder folder, NodeOptions options, Func<string, long> getFreeBytes, TimeProvider time, Action onProgress)
{
    private const int ChunkBytes = 256 << 10;

    /// <summary>
    /// The file is flushed after this many bytes, because one large flush at the end would delay the log's flushes on the same disk.
    /// </summary>
    private const int FlushBytes = 4 << 20;

    /// <summary>
    /// Two directories whose free space differs by less than this count as being on the same disk. This also detects volumes that share a
    /// pool.
    /// </summary>
    private const int SameDiskBytes = 16 << 20;

    /// <summary>Writes and verifies a backup.</summary>
    /// <param name="export">The snapshot. It is released as soon as it is copied.</param>
    /// <param name="incarnation">The ID of the data directory that the snapshot is from.</param>
    /// <param name="dataDisk">The free space on the disk of that directory.</param>
    /// <param name="cancellationToken">Cancels the copy.</param>
    /// <exception cref="IOException">The disk has too little free space, or the file cannot be written or verified.</exception>
    /// <exception cref="QuorumException">The node cannot supply the rest of the snapshot.</exception>
    public StoredBackup Write(HeldSnapshot export, ulong incarnation, DiskSpaceAccount? dataDisk, CancellationToken cancellationToken)
    {
        var takenAt = time.GetUtcNow();
        AtomicFile.CreateDirectory(folder.Directory, isPrivate: true);
        var partPath = folder.GetPartPath(incarnation, takenAt);
        using var file = new AtomicFile(partPath, partPath);
        var sharesDisk = false;
        var chunk = new byte[ChunkBytes];
        var startedAt = Stopwatch.GetTimestamp();
        for (var offset = 0L; offset < export.SizeBytes; offset += ChunkBytes)
        {
            if (offset % FlushBytes == 0)
            {
                PlatformCalls.FlushData(file.Stream.SafeFileHandle, file.PartPath);
                sharesDisk = sharesDisk || (dataDisk is not null && SharesDisk());
                RequireFreeSpace(export.SizeBytes, export.SizeBytes - offset, sharesDisk ? dataDisk : null);
                onProgress();
            }

            var pause = TimeSpan.FromSeconds((double)offset / options.Snapshot.RateBytes) - Stopwatch.GetElapsedTime(startedAt);
            if (pause > TimeSpan.Zero)
            {
                cancellationToken.WaitHandle.WaitOne(pause);
                onProgress();
            }

            cancellationToken.ThrowIfCancellationRequested();
            file.Stream.Write(chunk, 0, export.Read(offset, chunk));
        }

        export.Dispose();
        file.Close();
        var backup = folder.CreateEntry(takenAt, Verify(file.PartPath, onProgress), incarnation);
        cancellationToken.ThrowIfCancellationRequested();

        // Create the marker first, so that backup.command still runs for this backup if the node restarts right after the rename.
        var pendingPath = folder.GetPendingPath(incarnation);
        if (options.Backup.Command is not null && !File.Exists(pendingPath)) File.WriteAllBytes(pendingPath, []);
        file.CommitAs(backup.Path, replaces: true);
        return backup;
    }

    /// <summary>Reads the whole file, checks its checksums and its hash, and returns its revision.</summary>
    public static long Verify(string path, Action? onProgress = null)
    {
        using var reader = new SnapshotReader(new ObservedFile(LocalFile.OpenRead(path), onProgress), path, withHash: true);
        var revision = StateHeader.Read(reader).Revision;
        reader.Skip();
        reader.Finish();
        return revision;
    }

    public static bool IsIntact(string path, Action onProgress)
    {
        try
        {
            Verify(path, onProgress);
            return true;
        }
        catch (Exception cause) when (cause.IsIOError)
        {
            return false;
        }
    }

    private bool SharesDisk() => Math.Abs(getFreeBytes(folder.Directory) - getFreeBytes(options.DataDirectory)) < SameDiskBytes;

    /// <summary>
    /// Throws if the rest of the backup does not fit. <paramref name="dataDisk"/> is null unless the backup shares the data directory's
    /// disk. In that case, enough space must remain for background maintenance, for the log, and for the store to double.
    /// </summary>
    private void RequireFreeSpace(long sizeBytes, long unwrittenBytes, DiskSpaceAccount? dataDisk)
    {
        var reservedBytes = dataDisk is null
            ? 0
            : sizeBytes + dataDisk.WorkingSpaceBytes + (2 * (options.Log.ReserveBytes + dataDisk.LogBytes));
        var freeBytes = getFreeBytes(folder.Directory);
        if (freeBytes - unwrittenBytes >= reservedBytes) return;
        var shared = dataDisk is null ? "" : $", and {reservedBytes} must stay free for the data on the same disk";
        throw new IOException($"{folder.Directory} has {freeBytes} bytes free, but the backup needs {unwrittenBytes}{shared}");
    }

    private sealed class ObservedFile(IFile file, Action? onRead) : ReadOnlyFile
    {
        public override long Length => file.Length;

        public override int Read(long offset, Span<byte> into)
        {
            onRead?.Invoke();
            return file.Read(offset, into);
        }

        public override void Dispose() => file.Dispose();
    }
}
