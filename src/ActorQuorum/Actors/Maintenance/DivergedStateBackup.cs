using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Maintenance;

/// <summary>
/// Saves a backup of this member's state to <c>replaced.snap</c> before the state is replaced with the leader's, which happens when its
/// hash differs from the majority's. The backup exists because the majority can be wrong. The replacement proceeds even if saving fails,
/// and only the latest backup is kept. The <see cref="MaintenanceActor"/> creates one instance per backup.
/// </summary>
internal sealed class DivergedStateBackup(
    ActorHost host, ReplicaView replica, NodeOptions options, ILogger logger, MaintenanceDiskQueue disk)
{
    public const string FileName = "replaced.snap";

    /// <summary>
    /// The free space needed, as a multiple of the backup's size: for the backup, for receiving the leader's state, and for installing it.
    /// </summary>
    private const int Copies = 3;

    private readonly string _path = Path.Combine(options.DataDirectory, FileName);
    private readonly IFileSystem _files = disk.Snapshots.Files;
    private long _copiedBytes;
    private string? _failure;

    private string TempPath => _path + ".tmp";

    public ExportRequest CreateRequest() => new(Continue, (_, why) => End(why));

    private void Continue(SnapshotExport export)
    {
        if (_failure is null && _copiedBytes < export.SizeBytes)
        {
            disk.Run(() => TryCopyPiece(export), () => Continue(export));
            return;
        }

        export.Dispose();
        End(_failure);
    }

    private void TryCopyPiece(SnapshotExport export)
    {
        try
        {
            CopyPiece(export);
        }
        catch (Exception e) when (e.IsIOError || e is QuorumException)
        {
            _failure = e.Message.TrimEnd('.');
            disk.Snapshots.Leftovers.Delete(TempPath);
        }
    }

    private void CopyPiece(SnapshotExport export)
    {
        if (_copiedBytes == 0) _files.Delete(TempPath);
        if (!disk.HasFreeSpace((Copies * export.SizeBytes) - _copiedBytes)) throw new IOException(disk.DescribeDiskFull(_path));
        var piece = new byte[Math.Min(MaintenanceDiskQueue.PieceBytes, export.SizeBytes - _copiedBytes)];
        if (export.Read(_copiedBytes, piece) < piece.Length) throw new EndOfStreamException("the snapshot ends too early");
        using (var file = _files.Open(TempPath, create: true))
        {
            file.Append(piece);
            file.Flush();
        }

        _copiedBytes += piece.Length;
        if (_copiedBytes < export.SizeBytes) return;
        _files.Rename(TempPath, _path);
        _files.FlushDirectory(options.DataDirectory);
    }

    private void End(string? failure)
    {
        if (failure is null)
            logger.LogWarning(
                "{Node} has saved its old state as {Path}. Delete it if you do not need it", replica.Name, _path);
        else logger.LogWarning("{Node} cannot save its old state: {Reason}", replica.Name, failure);
        host.Storage.Tell(new LeaderStateRequired());
    }
}
