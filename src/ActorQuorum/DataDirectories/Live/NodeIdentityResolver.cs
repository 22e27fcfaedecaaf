using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Determines the cluster ID and member ID of a starting node. A joining node gets them from the cluster, a node that joined earlier reads
/// them from its data directory, and an initial member derives them from the configuration.
/// </summary>
internal static class NodeIdentityResolver
{
    /// <summary>Returns the node's identity. For a joining node, the identity is also stored on disk.</summary>
    /// <exception cref="DataDirectoryException">The data directory of a joining node belongs to another cluster or member.</exception>
    /// <exception cref="StorageDamagedException">The join file is corrupt.</exception>
    public static ClusterIdentity Find(IFileSystem files, NodeOptions options)
    {
        if (options.Storage == StorageKind.Memory) return ClusterIdentity.Create(options);
        var directory = options.DataDirectory;
        var storedJoin = JoinFile.Read(files, directory);
        if (options.Join is { } join)
        {
            var hasIdentity = IdentityFile.Exists(files, directory);
            if (!hasIdentity) EraDirectories.ThrowIfDataExists(files, directory);
            var canJoinAnyCluster = !hasIdentity || UnusedDirectory.IsUnused(files, options);
            if (!canJoinAnyCluster && !IsSame(storedJoin, join)) throw WrongClusterError(directory, storedJoin, join);
            if (canJoinAnyCluster) JoinFile.Write(files, directory, join);
            storedJoin = canJoinAnyCluster ? join : storedJoin;
        }

        if (storedJoin is not null) UnusedDirectory.AssignToCluster(files, options, storedJoin);
        return ClusterIdentity.Create(options with { Join = storedJoin });
    }

    /// <summary>
    /// Returns the node's identity once its storage is open. If <c>aq solo</c>, <c>aq recover</c> or a restore has given the node a new
    /// cluster, the cluster ID and the members come from storage instead of the configuration.
    /// </summary>
    public static ClusterIdentity FromStorage(ClusterIdentity configured, LiveStorage storage)
    {
        if (storage.ClusterId == configured.ClusterId) return configured;
        var others = storage.Durable.LatestMembership().Members.Where(member => member.Id != configured.Self.Id).Select(member =>
        {
            var contact = member.Contact;
            return new MemberInfo(member.Id, contact.Name, contact.PeerAddress, contact.ClientAddress) { IsLearner = member.IsLearner };
        });
        return configured with
        {
            ClusterId = storage.ClusterId,
            Members = [.. others.Append(configured.Self).OrderBy(member => member.Name, StringComparer.Ordinal)],
        };
    }

    /// <summary>
    /// Returns the cluster that the node joined earlier. Null for an initial member, and for a directory that is new, or reset and still
    /// empty.
    /// </summary>
    public static ClusterJoin? FindPreviousJoin(IFileSystem files, NodeOptions options) =>
        options.Storage == StorageKind.Disk && IdentityFile.Exists(files, options.DataDirectory)
        && !UnusedDirectory.IsResetAndEmpty(files, options)
            ? JoinFile.Read(files, options.DataDirectory)
            : null;

    private static bool IsSame(ClusterJoin? storedJoin, ClusterJoin join) =>
        storedJoin is not null && storedJoin.ClusterId == join.ClusterId && storedJoin.Self == join.Self;

    private static DataDirectoryException WrongClusterError(string directory, ClusterJoin? storedJoin, ClusterJoin join) => new(
        $"The data directory {directory} belongs to "
        + $"{(storedJoin is null ? "an initial member" : $"member {storedJoin.Self} of cluster {storedJoin.ClusterId:x}")}, "
        + $"but the node was asked to join cluster {join.ClusterId:x} as member {join.Self}. "
        + "Give it its own directory, or start it without --join, "
        + "or clear the directory with `aq reset` if you no longer need its data.");
}
