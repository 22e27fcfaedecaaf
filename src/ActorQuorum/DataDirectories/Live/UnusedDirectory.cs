using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Lets a node join a different cluster with a data directory that exists but holds no data yet: either it was reset, or the node is an
/// initial member that is still waiting for the others. Once the directory contains data, the node can no longer switch clusters.
/// </summary>
internal static class UnusedDirectory
{
    /// <exception cref="DataDirectoryException">The directory was reset, but its node is running.</exception>
    public static bool IsResetAndEmpty(IFileSystem files, NodeOptions options) =>
        ReadIdentity(files, options) is { IsReset: true } && IsEmpty(files, options);

    /// <summary>Whether the directory exists, and the node can join any cluster with it.</summary>
    /// <exception cref="DataDirectoryException">The node is running.</exception>
    public static bool IsUnused(IFileSystem files, NodeOptions options) =>
        ReadIdentity(files, options) is { } identity
        // Era is the generation of the directory's data. Zero means that the data has never been replaced, as by a restore.
        && (identity.IsReset || (identity.Era == 0 && identity.MemberName == options.Name && !HasJoined(files, options)))
        && IsEmpty(files, options);

    /// <summary>
    /// Rewrites the directory's identity for the cluster being joined. Does nothing unless the directory is still empty.
    /// </summary>
    public static void AssignToCluster(IFileSystem files, NodeOptions options, ClusterJoin join)
    {
        if (ReadIdentity(files, options) is not { } identity || identity is { IsReset: false, Era: > 0 }) return;
        var isAssigned = identity.ConfiguredClusterId == join.ClusterId && identity.Member == join.Self;
        if (isAssigned || identity.MemberName != options.Name) return;
        using var directory = DataDirectory.OpenStopped(files, options.DataDirectory);
        if (directory.Identity != identity || !IsEmpty(files, directory, options.Log.SegmentSizeBytes)) return;
        var next = identity with
        {
            ClusterId = join.ClusterId, ConfiguredClusterId = join.ClusterId, Member = join.Self, Era = identity.Era + 1,
        };
        DataDirectoryReset.Begin(files, directory.Root, next, options.Log.SegmentSizeBytes);
    }

    private static IdentityFile? ReadIdentity(IFileSystem files, NodeOptions options) =>
        IdentityFile.Exists(files, options.DataDirectory) ? IdentityFile.Read(files, options.DataDirectory) : null;

    private static bool HasJoined(IFileSystem files, NodeOptions options) => files.List(options.DataDirectory).Contains(JoinFile.Name);

    private static bool IsEmpty(IFileSystem files, NodeOptions options)
    {
        using var directory = DataDirectory.OpenStopped(files, options.DataDirectory);
        return IsEmpty(files, directory, options.Log.SegmentSizeBytes);
    }

    private static bool IsEmpty(IFileSystem files, DataDirectory directory, long segmentSizeBytes)
    {
        if (EraDirectories.HasSnapshot(files, directory.SnapshotDirectory)) return false;
        if (!files.List(directory.LogDirectory).Any(name => SegmentHeader.ParseFileName(name) is not null)) return false;
        var logOptions = directory.Identity.CreateLogOptions(segmentSizeBytes) with { MemoryBytes = 0 };
        using var log = WriteAheadLog.Open(files, directory.LogDirectory, logOptions, out var recovered);

        // Proven is set once a cluster has accepted this directory. The node may then have voted, so the directory counts as used even if
        // it has no entries.
        return recovered.Groups.Values.All(group => group is { LastIndex: 0, State.Proven: false });
    }
}
