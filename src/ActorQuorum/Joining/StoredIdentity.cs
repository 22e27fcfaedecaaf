using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Joining;

/// <summary>Tells whether a node has started before, and as which member.</summary>
internal static class StoredIdentity
{
    /// <summary>Returns null if the node is free to found or join a cluster.</summary>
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

    /// <summary>Returns a single member's settings under other names, or null if the directory was not made with those names.</summary>
    public static NodeOptions? Rename(NodeOptions options, IdentityFile stored, string name, string clusterName)
    {
        if (options.Members is not [var self] || stored.MemberName != name) return null;
        var renamed = options with { Name = name, ClusterName = clusterName, Members = [self with { Name = name }] };
        return ClusterIdentity.Create(renamed).ClusterId == stored.ConfiguredClusterId ? renamed : null;
    }

    /// <summary>
    /// Lets a founder start although its list of founders or the cluster's name has changed. It then starts like a member that joined:
    /// it learns the members from its log, and never founds a cluster.
    /// </summary>
    public static NodeOptions Keep(NodeOptions options, IdentityFile stored)
    {
        var configured = ClusterIdentity.Create(options);

        // With another cluster name, the ids of the configured members are wrong too.
        var members = configured.Self.Id == stored.Member ? configured.Members : [];

        // A restored directory may not have founded its cluster yet. The usual error then says to use the names of the restore.
        if (members.Count == 0 && stored.Era > 0) return options;
        return stored.MemberName != options.Name || stored.ConfiguredClusterId == configured.ClusterId
            ? options
            : options with { KeptIdentity = new(stored.ConfiguredClusterId, stored.Member, members) };
    }
}
