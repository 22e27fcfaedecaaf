using ActorQuorum.Configuration;
using ActorQuorum.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Determines a node's identity. A joining node gets it from the cluster, a node that joined earlier reads it from its data directory,
/// and a founder derives it from the configuration.
/// </summary>
internal static class NodeIdentity
{
    /// <summary>Returns the node's identity. For a joining node, the identity is also stored on disk.</summary>
    /// <exception cref="DataDirectoryException">The data directory of a joining node belongs to another cluster or member.</exception>
    /// <exception cref="StorageDamagedException">The join file is damaged.</exception>
    public static ClusterIdentity Find(IFileSystem files, NodeOptions options)
    {
        if (options.Storage == StorageKind.Memory) return ClusterIdentity.Of(options);
        var directory = options.DataDirectory;
        var joined = JoinFile.Read(files, directory);
        if (options.Join is { } join)
        {
            var isOwned = IsOwned(files, directory);
            if (!isOwned) EraDirectories.ThrowIfDataExists(files, directory);
            var isFree = !isOwned || ResetDirectory.IsOne(files, options);
            if (!isFree && !IsSame(joined, join)) throw Taken(directory, joined, join);
            if (isFree) JoinFile.Write(files, directory, join);
            joined = isFree ? join : joined;
        }

        if (joined is not null) ResetDirectory.HandOver(files, options, joined);
        return ClusterIdentity.Of(options with { Join = joined });
    }

    /// <summary>
    /// Returns the node's identity once its storage is open. If the node has gone solo, its cluster id differs from the configured id,
    /// and the members come from its log (docs/snapshots.md, "Eras").
    /// </summary>
    public static ClusterIdentity In(ClusterIdentity configured, NodeStorage storage)
    {
        if (storage.ClusterId == configured.ClusterId) return configured;
        var others = storage.Durable.LatestMembership().Members.Where(member => member.Id != configured.Self.Id).Select(member =>
        {
            var contact = member.Contact;
            return new MemberInfo(member.Id, contact.Name, contact.Peer, contact.Client) { IsLearner = member.IsLearner };
        });
        return configured with
        {
            ClusterId = storage.ClusterId,
            Members = [.. others.Append(configured.Self).OrderBy(member => member.Name, StringComparer.Ordinal)],
        };
    }

    public static ClusterJoin? JoinedBefore(IFileSystem files, NodeOptions options) =>
        options.Storage == StorageKind.Disk && IsOwned(files, options.DataDirectory) && !ResetDirectory.IsOne(files, options)
            ? JoinFile.Read(files, options.DataDirectory)
            : null;

    private static bool IsSame(ClusterJoin? joined, ClusterJoin join) =>
        joined is not null && joined.ClusterId == join.ClusterId && joined.Self == join.Self;

    private static bool IsOwned(IFileSystem files, string directory)
    {
        try
        {
            return files.List(directory).Contains(IdentityFile.Name);
        }
        catch (DirectoryNotFoundException)
        {
            return false;
        }
    }

    private static DataDirectoryException Taken(string directory, ClusterJoin? joined, ClusterJoin join) => new(
        $"The data directory {directory} belongs to "
        + $"{(joined is null ? "a founder of a cluster" : $"member {joined.Self} of cluster {joined.ClusterId:x}")}, "
        + $"but the node was asked to join cluster {join.ClusterId:x} as member {join.Self}. "
        + "Give it its own directory, or start it without --join, "
        + "or clear the directory with `aq reset` if you no longer need its data.");
}
