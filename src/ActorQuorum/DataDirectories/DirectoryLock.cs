using System.Globalization;
using System.Text;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>Keeps two processes from using the same data directory.</summary>
internal static class DirectoryLock
{
    public const string LockName = "lock";
    private const string HolderName = "holder";
    private const int HolderBytes = 16;

    public static IDisposable Acquire(IFileSystem files, string path)
    {
        IDisposable directoryLock = files.TryLock(Path.Combine(path, LockName)) ?? throw new DataDirectoryException(
            $"The data directory {path} is in use by another process{DescribeHolder(files, path)}. "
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

    private static string DescribeHolder(IFileSystem files, string path)
    {
        try
        {
            using IFile file = files.OpenRead(Path.Combine(path, HolderName));
            byte[] bytes = new byte[HolderBytes];
            string text = Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes)).Trim();
            return text.Length == 0 || text.Any(digit => !char.IsAsciiDigit(digit)) ? "" : $" (PID {text})";
        }
        catch (IOException)
        {
            return "";
        }
    }
}
