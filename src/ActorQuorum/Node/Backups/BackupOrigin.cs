using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Identifies the cluster that a backup was taken from, as read from its snapshot header. The cluster ID alone is not enough: a restored
/// cluster gets a new ID, but a cluster that was wiped and bootstrapped again keeps its ID.
/// </summary>
/// <param name="ClusterId">The cluster's id.</param>
/// <param name="BootstrapId">
/// The highest incarnation (time-based data directory ID) among the initial members. A later bootstrap has a higher value.
/// </param>
internal sealed record BackupOrigin(ulong ClusterId, ulong BootstrapId)
{
    /// <summary>Reads the origin from a header's cluster ID and initial members.</summary>
    public static BackupOrigin Of(SnapshotHeader header) =>
        new(header.ClusterId, header.Metadata.Founding.Select(initialMember => initialMember.Incarnation).DefaultIfEmpty().Max());

    /// <summary>Returns null if the file cannot be read.</summary>
    public static BackupOrigin? Read(string path)
    {
        try
        {
            using var file = LocalFile.OpenRead(path);
            return Of(SnapshotHeader.Read(file, path, out _));
        }
        catch (Exception e) when (e.IsIOError)
        {
            return null;
        }
    }
}
