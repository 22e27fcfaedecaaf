using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// An empty marker file that exists while a backup is being restored into a data directory. If the restore is interrupted, the marker shows
/// that the data is incomplete, so that a node does not start with it and the next restore may delete it.
/// </summary>
internal static class RestoreMarker
{
    public const string Name = "restoring";

    /// <summary>The era (generation of the directory's data) that a restore writes.</summary>
    public const int Era = 1;

    public static bool Exists(IFileSystem files, string root) => files.ListIfExists(root).Contains(Name);

    public static void Create(IFileSystem files, string root)
    {
        if (Exists(files, root)) return;
        files.Open(Path.Combine(root, Name), create: true).Dispose();
        files.FlushDirectory(root);
    }

    public static void Remove(IFileSystem files, string root)
    {
        files.Delete(Path.Combine(root, Name));
        files.FlushDirectory(root);
    }
}
