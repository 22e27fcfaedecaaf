namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// Creates files and directories that only their owner can access. On Windows, they inherit the ACL of the parent directory instead.
/// </summary>
internal static class PrivateFiles
{
    public const UnixFileMode FilePermissions = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode DirectoryPermissions = FilePermissions | UnixFileMode.UserExecute;
    private const UnixFileMode GroupAndOtherPermissions =
        UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <summary>Opens a file for unbuffered reading and writing. A newly created file is accessible only to its owner.</summary>
    public static FileStream Open(string path, FileMode mode, FileShare share)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = 0 };
        if (!OperatingSystem.IsWindows() && mode != FileMode.Open) options.UnixCreateMode = FilePermissions;
        return new FileStream(path, options);
    }

    /// <summary>Creates a private directory. Its parent must exist.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
        else Directory.CreateDirectory(path, DirectoryPermissions);
    }

    /// <summary>Returns a warning if other users can access an existing data directory; otherwise, null.</summary>
    public static string? GetPermissionWarning(string directory)
    {
        if (OperatingSystem.IsWindows() || !Directory.Exists(directory)) return null;
        var mode = File.GetUnixFileMode(directory);
        return (mode & GroupAndOtherPermissions) == 0
            ? null
            : $"Other users can access the data directory {directory} (mode {Convert.ToString((int)mode, 8)}). "
                + $"Run: chmod -R go= '{Path.GetFullPath(directory)}'";
    }
}
