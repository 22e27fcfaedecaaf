using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Catches a mistyped <c>node.data-dir</c> at startup, by looking for existing data directories above, below and next to the configured
/// path. Otherwise the node would start empty, which looks like a total data loss.
/// </summary>
internal static class NearbyDirectories
{
    /// <summary>The number of subdirectories that are examined in one directory.</summary>
    private const int MaxExamined = 100;

    /// <summary>Returns a warning if a neighbouring directory has data of the same member, or null.</summary>
    /// <exception cref="DataDirectoryException">The path is inside a data directory, or is the parent of the member's own.</exception>
    public static string? Check(IFileSystem files, NodeOptions options)
    {
        if (options.Storage == StorageKind.Memory || options.DataDirectory.Length == 0) return null;
        var (path, name) = (Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.DataDirectory)), options.Name);
        var clusterId = ClusterIdentity.Create(options).ClusterId;

        // The path already holds data, so the node will not start empty. Warn only if the parent holds data of this member too.
        if (TryReadIdentity(files, path) is not null)
        {
            return Path.GetDirectoryName(path) is { } above && TryReadIdentity(files, above)?.MemberName == name
                ? $"uses the data directory {path}, which is inside {above}, another data directory of this member. "
                    + "Check which one has the right data, and move the other away"
                : null;
        }

        // A corrupt identity file is reported when the directory is opened.
        if (ListOrEmpty(files.List, path).Contains(IdentityFile.Name)) return null;
        for (var outer = Path.GetDirectoryName(path); outer is not null; outer = Path.GetDirectoryName(outer))
        {
            // Reject a path inside this member's own directory, or inside that of another cluster. A path inside the directory of a fellow
            // member is allowed, because members that share one configuration file (selected with -n) can be laid out that way.
            if (TryReadIdentity(files, outer) is { } owner
                && (owner.MemberName == name || (clusterId != owner.ClusterId && clusterId != owner.ConfiguredClusterId)))
                throw Mistake(name, path, $"is inside {outer}", outer, owner);
        }

        var inner = Path.Combine(path, name);
        if (TryReadIdentity(files, inner) is { } own && own.MemberName == name) throw Mistake(name, path, $"contains {inner}", inner, own);

        // Search the children and the siblings of the path.
        var nearby = ((string?[])[path, Path.GetDirectoryName(path)]).OfType<string>()
            .SelectMany(parent => ListOrEmpty(files.ListDirectories, parent).Take(MaxExamined).Select(child => Path.Combine(parent, child)))
            .FirstOrDefault(other => TryReadIdentity(files, other)?.MemberName == name);
        return nearby is null
            ? null
            : $"starts empty in the new data directory {path}, although {nearby} has data of a member with this name. "
                + "To use that data, stop the node, and set node.data-dir (`aq etcd`: --data-dir) to that directory";
    }

    private static DataDirectoryException Mistake(string name, string path, string relation, string found, IdentityFile owner) => new(
        $"{name} would start empty in {path}, which {relation}, the data directory of member {owner.MemberName}. "
        + (owner.MemberName == name ? $"To use that data, set node.data-dir (`aq etcd`: --data-dir) to {found}. " : "")
        + "To start empty, choose a separate directory. Nothing was changed.");

    private static IdentityFile? TryReadIdentity(IFileSystem files, string directory)
    {
        try
        {
            return ListOrEmpty(files.List, directory).Contains(IdentityFile.Name) ? IdentityFile.Read(files, directory) : null;
        }
        catch (Exception e) when (e.IsIOError)
        {
            // The file is not ours: other applications also have files named "identity".
            return null;
        }
    }

    private static IReadOnlyList<string> ListOrEmpty(Func<string, IReadOnlyList<string>> list, string directory)
    {
        try
        {
            return list(directory);
        }
        catch (Exception e) when (e.IsIOError)
        {
            return [];
        }
    }
}
