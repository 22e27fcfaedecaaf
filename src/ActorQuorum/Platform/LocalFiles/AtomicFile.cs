using System.Text;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// Writes a file atomically and durably: the bytes go to a temporary file, which <see cref="Commit"/> flushes and renames, so that a power
/// failure leaves either the complete file or none of it. Disposing without a commit deletes the temporary file.
/// </summary>
internal sealed class AtomicFile : IDisposable
{
    private readonly string _path;

    /// <summary>Creates the temporary file.</summary>
    /// <param name="path">The final name.</param>
    /// <param name="partPath">The temporary name, on the same file system. A file that an earlier attempt left there is deleted.</param>
    /// <param name="isPrivate">Whether only the owner may access the file.</param>
    public AtomicFile(string path, string? partPath = null, bool isPrivate = true)
    {
        (_path, PartPath) = (path, partPath ?? $"{path}.part");

        // Delete a leftover file, because overwriting it would keep its old permissions.
        File.Delete(PartPath);
        Stream = isPrivate
            ? PrivateFiles.Open(PartPath, FileMode.CreateNew, FileShare.Read)
            : new(PartPath, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Read, bufferSize: 0);
    }

    public string PartPath { get; }

    /// <summary>The stream has no buffer.</summary>
    public FileStream Stream { get; }

    /// <summary>Writes a text as UTF-8, and replaces any file with that name.</summary>
    public static void Write(string path, string text, bool isPrivate)
    {
        using var file = new AtomicFile(path, isPrivate: isPrivate);
        file.Stream.Write(Encoding.UTF8.GetBytes(text));
        file.Commit(replaces: true);
    }

    /// <summary>Durably creates a directory and its missing parents.</summary>
    public static void CreateDirectory(string directory, bool isPrivate)
    {
        var missing = new Stack<string>();
        for (var path = Path.GetFullPath(directory); path is not null && !Directory.Exists(path); path = Path.GetDirectoryName(path))
            missing.Push(path);
        foreach (var path in missing)
        {
            if (isPrivate) PrivateFiles.CreateDirectory(path);
            else Directory.CreateDirectory(path);
            if (Path.GetDirectoryName(path) is { } parent) PlatformCalls.FlushDirectory(parent);
        }
    }

    /// <summary>Flushes a file's parent directory, which makes its name durable.</summary>
    public static void FlushParentDirectory(string path) => PlatformCalls.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);

    /// <summary>Flushes and closes the temporary file, so that it can be verified.</summary>
    public void Close()
    {
        if (!Stream.CanWrite) return;
        PlatformCalls.FlushData(Stream.SafeFileHandle, PartPath);
        Stream.Dispose();
    }

    /// <summary>Flushes the file and renames it to its final name.</summary>
    /// <exception cref="IOException">The file exists, and <paramref name="replaces"/> is false.</exception>
    public void Commit(bool replaces) => CommitAs(_path, replaces);

    /// <summary>Like <see cref="Commit"/>, for a name that depends on the content.</summary>
    public void CommitAs(string path, bool replaces)
    {
        Close();
        if (OperatingSystem.IsWindows()) LockedFileRetry.Wait(path, () => WindowsFiles.TryMove(PartPath, path, replaces), Thread.Sleep);
        else File.Move(PartPath, path, replaces);
        FlushParentDirectory(path);
    }

    public void Dispose()
    {
        Stream.Dispose();
        if (File.Exists(PartPath)) new LocalFileSystem().TryDelete(PartPath);
    }
}
