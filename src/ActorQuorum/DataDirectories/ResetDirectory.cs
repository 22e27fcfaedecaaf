using ActorQuorum.Configuration;
using ActorQuorum.Durability.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Handles a data directory that was reset and is still empty (docs/reference/command-line.md). In that state, the node can rejoin its
/// cluster or join a different one. Once the directory contains data, the node can no longer switch clusters.
/// </summary>
internal static class ResetDirectory
{
    /// <exception cref="DataDirectoryException">The directory was reset, but its node is running.</exception>
    public static bool IsResetAndEmpty(IFileSystem files, NodeOptions options)
    {
        if (!WasReset(files, options.DataDirectory)) return false;
        using var directory = DataDirectory.OpenStopped(files, options.DataDirectory);
        return IsEmpty(files, directory, options.Log.SegmentSizeBytes);
    }

    /// <summary>
    /// Rewrites the directory's identity for the cluster being joined. Does nothing unless the directory was reset and is still empty.
    /// </summary>
    public static void AssignToCluster(IFileSystem files, NodeOptions options, ClusterJoin join)
    {
        if (!WasReset(files, options.DataDirectory)) return;
        using var directory = DataDirectory.OpenStopped(files, options.DataDirectory);
        var identity = directory.Identity;
        var isAssigned = identity.ConfiguredClusterId == join.ClusterId && identity.Member == join.Self;
        if (isAssigned || identity.MemberName != options.Name || !IsEmpty(files, directory, options.Log.SegmentSizeBytes)) return;
        var next = identity with
        {
            ClusterId = join.ClusterId, ConfiguredClusterId = join.ClusterId, Member = join.Self, Era = identity.Era + 1,
        };
        DataDirectoryReset.Begin(files, directory.Root, next, options.Log.SegmentSizeBytes);
    }

    private static bool WasReset(IFileSystem files, string directory) =>
        files.ListIfExists(directory).Contains(IdentityFile.Name) && IdentityFile.Read(files, directory).IsReset;

    private static bool IsEmpty(IFileSystem files, DataDirectory directory, long segmentSizeBytes)
    {
        var identity = directory.Identity;
        if (!files.List(directory.LogDirectory).Any(name => SegmentHeader.ParseFileName(name) is not null)) return false;
        using var log = WriteAheadLog.Open(files, directory.LogDirectory, new()
        {
            ClusterId = identity.ClusterId,
            Member = identity.Member,
            Incarnation = identity.Incarnation,
            SegmentSizeBytes = segmentSizeBytes,
            MemoryBytes = 0,
        }, out var recovered);
        var isEmpty = recovered.Groups.Values.All(group => group is { LastIndex: 0, State.Proven: false });
        return isEmpty && files.ListIfExists(directory.SnapshotDirectory).All(name => SnapshotFiles.ParseIndex(name) is null);
    }
}
