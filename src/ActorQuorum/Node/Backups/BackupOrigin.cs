using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Node.Backups;

/// <summary>The cluster that a backup is from. A restored cluster has another id. A wiped one has the same id, but new founders.</summary>
/// <param name="ClusterId">The cluster's id.</param>
/// <param name="Founding">The highest incarnation of its founders. A later founding has a higher one.</param>
/// <param name="IsRebuilt">Whether a restore, <c>recover</c> or <c>solo</c> has created the cluster.</param>
internal sealed record BackupOrigin(ulong ClusterId, ulong Founding, bool IsRebuilt)
{
    public static BackupOrigin Of(SnapshotHeader header) => new(
        header.ClusterId, header.Metadata.Founding.Select(founder => founder.Incarnation).DefaultIfEmpty().Max(),
        IsRebuilt: header.Term >= FreshNumbers.WithoutClock.Term.Fallback);

    /// <summary>Returns null if the file cannot be read.</summary>
    public static BackupOrigin? Read(string path)
    {
        try
        {
            using var file = LocalFile.OpenRead(path);
            return Of(SnapshotHeader.Read(file, path, out _));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
