using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Detects that a configured data directory contains etcd's data, as happens during a migration. A node cannot open that data, and starting
/// empty would look like a total data loss, so it fails with import instructions instead.
/// </summary>
internal static class EtcdDirectory
{
    /// <summary>Rejects a directory with etcd's data, unless a node has already started in it.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The data directory, which may not exist.</param>
    /// <param name="nodeName">The name of the node, if it is known.</param>
    /// <exception cref="DataDirectoryException">The directory has etcd's data, and no identity.</exception>
    public static void ThrowIfFound(IFileSystem files, string path, string? nodeName)
    {
        if (Find(files, path, nodeName) is not { } member || IdentityFile.Exists(files, path)) return;
        throw new DataDirectoryException(
            $"The data directory {path} cannot be used, because {member} holds etcd's data, which a node cannot open. "
            + "To import it, run `etcdctl snapshot save etcd.db`, stop etcd, "
            + "and run `aq snapshot restore etcd.db` with a new data directory. "
            + $"If etcd no longer runs, restore {Path.Combine(member, "snap", "db")} with --skip-hash-check. "
            + "To start empty, choose another directory. Nothing was changed.");
    }

    /// <summary>Returns the path of etcd's directory <c>member</c>, or null.</summary>
    public static string? Find(IFileSystem files, string path, string? nodeName)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (FindIn(files, path) is { } member) return member;
        if (HasDatabase(files, path)) return path;

        // With -n NAME, the data directory is the configured one followed by the name.
        return Path.GetFileName(path) == nodeName && Path.GetDirectoryName(path) is { Length: > 0 } parent ? FindIn(files, parent) : null;
    }

    private static string? FindIn(IFileSystem files, string directory)
    {
        var member = Path.Combine(directory, "member");
        var exists = false;
        try
        {
            exists = files.ListDirectories(directory).Contains("member");
            return exists && files.ListDirectories(member).Any(name => name is "snap" or "wal") ? member : null;
        }
        catch (Exception e) when (e is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            // An unreadable "member" directory counts as etcd's, because only etcd's own user can list its directories.
            return exists ? member : null;
        }
    }

    private static bool HasDatabase(IFileSystem files, string member)
    {
        try
        {
            return files.ListDirectories(member).Contains("snap") && files.List(Path.Combine(member, "snap")).Contains("db");
        }
        catch (Exception e) when (e is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
