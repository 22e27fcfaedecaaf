using System.Globalization;
using ActorQuorum.Durability.Log;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>The log and snapshot directories inside a data directory. Each era has its own pair (docs/snapshots.md, "Eras").</summary>
internal static class EraDirectories
{
    private const string LogName = "log";
    private const string SnapshotsName = "snapshots";

    public static string GetLogPath(string root, int era) => Path.Combine(root, GetName(LogName, era));

    public static string GetSnapshotPath(string root, int era) => Path.Combine(root, GetName(SnapshotsName, era));

    /// <summary>
    /// Returns the names of all log and snapshot directories that contain data. An empty first segment in the first era does not count,
    /// because a crash during the first start can leave it behind.
    /// </summary>
    public static IReadOnlyList<string> FindData(IFileSystem files, string root)
    {
        try
        {
            return
            [
                .. files.ListDirectories(root).Where(name =>
                    (IsEraDirectory(LogName, name) && HasLog(files, root, name))
                    || (IsEraDirectory(SnapshotsName, name) && HasSnapshot(files, root, name))),
            ];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    /// <summary>
    /// Throws if a directory without an identity file contains node data. The data may be the only copy, so it must not be overwritten.
    /// </summary>
    /// <exception cref="DataDirectoryException">The directory has data but no identity.</exception>
    public static void ThrowIfDataExists(IFileSystem files, string root)
    {
        if (FindData(files, root) is not { Count: > 0 } found) return;
        throw new DataDirectoryException(
            $"The data directory {root} has data in {string.Join(" and ", found)}, but no identity: "
            + $"the file {Path.Combine(root, IdentityFile.Name)} is missing. "
            + "Restore that file, or move the whole directory away and let this node join again with an empty one.");
    }

    private static bool HasLog(IFileSystem files, string root, string name)
    {
        var directory = Path.Combine(root, name);
        foreach (var segment in files.List(directory))
        {
            if (SegmentHeader.ParseFileName(segment) is not { } number) continue;
            if (name != LogName || number != 1) return true;
            using var file = files.OpenRead(Path.Combine(directory, segment));
            if (file.Length > SegmentHeader.SizeBytes) return true;
        }

        return false;
    }

    private static bool HasSnapshot(IFileSystem files, string root, string name) =>
        files.List(Path.Combine(root, name)).Any(file => file.EndsWith(".snap", StringComparison.Ordinal));

    private static string GetName(string name, int era) => era == 0 ? name : string.Create(CultureInfo.InvariantCulture, $"{name}-{era}");

    private static bool IsEraDirectory(string kind, string name) =>
        name == kind
        || (name.StartsWith(kind + "-", StringComparison.Ordinal)
            && int.TryParse(name.AsSpan(kind.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _));
}
