using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>An empty file which shows that the data in a directory without an identity is only a part of a restore.</summary>
internal static class RestoreMark
{
    public const string Name = "restoring";

    /// <summary>The era that a restore writes.</summary>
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
