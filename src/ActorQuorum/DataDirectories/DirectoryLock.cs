using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Takes an exclusive file lock that prevents two processes from using the same data directory. A second file records the holder's process
/// ID for the error message.
/// </summary>
internal static class DirectoryLock
{
    public const string LockName = "lock";
    private const string HolderName = "holder";
    private const int HolderBytes = 16;

    public static IDisposable Acquire(IFileSystem files, string path)
    {
        IDisposable directoryLock = TryLock(files, path) ?? throw new DataDirectoryException(
            $"The data directory {path} is in use by another process{(ReadHolder(files, path) is { } id ? $" (PID {id})" : "")}. "
            + "Stop that process first, or give this node its own directory.") { IsInUse = true };
        try
        {
            WriteHolder(files, path);
            return directoryLock;
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the lock, or null if another process holds it. On Windows, any process that merely has the file open (such as a virus
    /// scanner) blocks the lock, so this method retries for a while, unless the recorded holder is still running.
    /// </summary>
    private static IDisposable? TryLock(IFileSystem files, string path)
    {
        string lockPath = Path.Combine(path, LockName);
        IDisposable? directoryLock = files.TryLock(lockPath);
        if (directoryLock is null && OperatingSystem.IsWindows() && files is LocalFileSystem)
            LockedFileRetry.Wait(lockPath, IsDecided, files.Pause);
        return directoryLock;

        bool IsDecided()
        {
            directoryLock = files.TryLock(lockPath);
            return directoryLock is not null || (ReadHolder(files, path) is { } id && IsRunning(id));
        }
    }

    private static bool IsRunning(int processId)
    {
        try
        {
            using var process = Process.GetProcessById(processId);
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    /// <summary>
    /// Records the process id, so that another process can report who holds the lock. The id is only a hint and is not flushed.
    /// </summary>
    private static void WriteHolder(IFileSystem files, string path)
    {
        string holder = Path.Combine(path, HolderName);
        if (!files.TryDelete(holder)) return;
        using IFile file = files.Open(holder, create: true);
        string number = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        file.Append(Encoding.ASCII.GetBytes(number.PadRight(HolderBytes - 1) + '\n'));
    }

    private static int? ReadHolder(IFileSystem files, string path)
    {
        try
        {
            using IFile file = files.OpenRead(Path.Combine(path, HolderName));
            byte[] bytes = new byte[HolderBytes];
            string text = Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes)).Trim();
            return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id) ? id : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
