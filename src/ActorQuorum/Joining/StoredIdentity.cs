using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Joining;

/// <summary>
/// Reads the identity file in a node's data directory before the node starts, to find out whether it has run before and as which member,
/// and reconciles that identity with the current settings.
/// </summary>
internal static class StoredIdentity
{
    /// <summary>Returns the stored identity, or null if the node has none and is free to bootstrap or join a cluster.</summary>
    /// <exception cref="IOException">The data directory cannot be read.</exception>
    public static IdentityFile? Find(NodeOptions options)
    {
        var files = new LocalFileSystem();
        return options.Storage == StorageKind.Memory || !File.Exists(Path.Combine(options.DataDirectory, IdentityFile.Name))
            || UnusedDirectory.IsResetAndEmpty(files, options)
                ? null
                : IdentityFile.Read(files, options.DataDirectory);
    }

    /// <inheritdoc cref="UnusedDirectory.IsUnused"/>
    public static bool IsUnused(NodeOptions options) => UnusedDirectory.IsUnused(new LocalFileSystem(), options);

    /// <summary>
    /// Returns the settings of a single-member cluster with another node name and cluster name, or null if the data directory was not
    /// created with those names.
    /// </summary>
    public static NodeOptions? Rename(NodeOptions options, IdentityFile stored, string name, string clusterName)
    {
        if (options.Members is not [var self] || stored.MemberName != name) return null;
        var renamed = options with { Name = name, ClusterName = clusterName, Members = [self with { Name = name }] };
        return ClusterIdentity.Create(renamed).ClusterId == stored.ConfiguredClusterId ? renamed : null;
    }

    /// <summary>
    /// Returns settings that let an initial member start although the configured list of initial members or the cluster name has changed.
    /// It then starts like a member that joined: it learns the members from its log, and never bootstraps a cluster.
    /// </summary>
    public static NodeOptions KeepIdentity(NodeOptions options, IdentityFile stored)
    {
        var configured = ClusterIdentity.Create(options);

        // With another cluster name, the ids of the configured members are wrong too.
        var members = configured.Self.Id == stored.Member ? configured.Members : [];

        // Era > 0 means that the directory's data was replaced, as by a restore. A restored member may still have to bootstrap its cluster,
        // which it cannot do without the list of members. Leave the options unchanged, so that startup fails and tells the operator to use
        // the names that were given to the restore.
        if (members.Count == 0 && stored.Era > 0) return options;
        return stored.MemberName != options.Name || stored.ConfiguredClusterId == configured.ClusterId
            ? options
            : options with { KeptIdentity = new(stored.ConfiguredClusterId, stored.Member, members) };
    }
}
