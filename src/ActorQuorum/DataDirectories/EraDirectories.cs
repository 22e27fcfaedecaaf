using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>Names, finds and deletes the subdirectories of a data directory that hold the log, the snapshots and the values.</summary>
/// <remarks>
/// Each <i>era</i> (generation of the data) has its own set: <c>log</c>, <c>snapshots</c> and <c>values</c> in era 0, <c>log-1</c> and so
/// on in era 1. A command such as <c>aq reset</c> writes a new era next to the current one, and then switches atomically by replacing the
/// <see cref="IdentityFile"/> (docs/internals/storage.md, "Eras").
/// </remarks>
internal static class EraDirectories
{
    private const string LogName = "log";
    private const string SnapshotsName = "snapshots";
    private const string ValuesName = "values";

    public static string GetLogPath(string root, int era) => Path.Combine(root, GetName(LogName, era));

    public static string GetSnapshotPath(string root, int era) => Path.Combine(root, GetName(SnapshotsName, era));

    public static string GetValuePath(string root, int era) => Path.Combine(root, GetName(ValuesName, era));

    /// <summary>
    /// Returns the names of all directories that contain a log, snapshots or values. An empty first segment in the first era does not
    /// count, because a crash during the first start can leave it behind.
    /// </summary>
    public static IReadOnlyList<string> FindData(IFileSystem files, string root)
    {
        try
        {
            return
            [
                .. files.ListDirectories(root).Where(name =>
                    (IsEraDirectory(LogName, name) && HasLog(files, root, name))
                    || (IsEraDirectory(SnapshotsName, name) && HasSnapshot(files, Path.Combine(root, name)))
                    || (IsEraDirectory(ValuesName, name) && HasValues(files, Path.Combine(root, name)))),
            ];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    /// <summary>
    /// Returns the directory with the value files of a snapshot, or null. It is in the snapshot's data directory, or next to the file.
    /// </summary>
    public static string? FindValues(IFileSystem files, string snapshotPath)
    {
        List<string> candidates = [];
        foreach (var path in (ReadOnlySpan<string>)[snapshotPath, Path.GetFullPath(snapshotPath)])
        {
            var directory = Path.GetDirectoryName(path)!;
            if (Path.GetFileName(directory) is var name && IsEraDirectory(SnapshotsName, name))
                candidates.Add(Path.Combine(Path.GetDirectoryName(directory)!, ValuesName + name[SnapshotsName.Length..]));
            candidates.Add(Path.Combine(directory, ValuesName));
        }

        return candidates.Find(directory => HasValues(files, directory));
    }

    /// <summary>
    /// Throws if a directory without an identity file contains node data. The data may be the only copy, so it must not be overwritten.
    /// </summary>
    /// <exception cref="DataDirectoryException">The directory has data but no identity.</exception>
    public static void ThrowIfDataExists(IFileSystem files, string root)
    {
        EtcdDirectory.ThrowIfFound(files, root, nodeName: null);
        if (RestoreMarker.Exists(files, root))
            throw new DataDirectoryException($"A restore into {root} was interrupted. Run it again, or move the whole directory away.");
        if (FindData(files, root) is not { Count: > 0 } found) return;
        throw new DataDirectoryException(
            $"The data directory {root} has data in {string.Join(" and ", found)}, but no identity: "
            + $"the file {Path.Combine(root, IdentityFile.Name)} is missing. "
            + "Restore that file, or move the whole directory away and let this node rejoin the cluster "
            + "with an empty directory and cluster.join.");
    }

    /// <summary>
    /// Deletes the earlier eras' files, and any files of the next era left by an interrupted switch. The directories are not removed.
    /// Returns the earlier eras' files that could not be deleted because another process has them open.
    /// </summary>
    public static DeferredFileDeleter DeleteOthers(IFileSystem files, string root, int era)
    {
        var leftovers = new DeferredFileDeleter(files);
        foreach (var path in Enumerable.Range(0, era).SelectMany(earlier => ListFiles(files, root, earlier))) leftovers.Delete(path);

        // Failures can be ignored here, because the next switch of eras deletes any remaining files before it reuses their names.
        foreach (var path in ListFiles(files, root, era + 1)) files.TryDelete(path);
        return leftovers;
    }

    public static bool HasSnapshot(IFileSystem files, string directory) =>
        files.ListIfExists(directory).Any(file => SnapshotFiles.ParseIndex(file) is not null);

    public static void Delete(IFileSystem files, string root, int era)
    {
        foreach (var path in ListFiles(files, root, era)) files.Delete(path);
    }

    public static void DeleteFiles(IFileSystem files, string directory)
    {
        foreach (var path in ListFiles(files, directory)) files.Delete(path);
    }

    private static IEnumerable<string> ListFiles(IFileSystem files, string root, int era) =>
        new[] { GetLogPath(root, era), GetSnapshotPath(root, era), GetValuePath(root, era) }.SelectMany(path => ListFiles(files, path));

    /// <summary>
    /// Lists only the node's own files in a directory, because an operator may keep others there, such as a backup in <c>snapshots</c>.
    /// </summary>
    private static IEnumerable<string> ListFiles(IFileSystem files, string directory) =>
        files.ListIfExists(directory).Where(IsOwn).Select(name => Path.Combine(directory, name));

    private static bool IsOwn(string name) =>
        SegmentHeader.ParseFileName(name) is not null || SnapshotFiles.ParseIndex(name) is not null
        || ValueFiles.ParseNumber(name) is not null || Path.GetExtension(name) is SegmentFile.TempSuffix or SnapshotFiles.PartSuffix;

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

    private static bool HasValues(IFileSystem files, string directory) =>
        files.ListIfExists(directory).Any(file => ValueFiles.ParseNumber(file) is not null);

    private static string GetName(string name, int era) => era == 0 ? name : $"{name}-{era}";

    private static bool IsEraDirectory(string kind, string name) =>
        name == kind || ChecksummedText.ParseNumber<int>(name, $"{kind}-") is not null;
}
