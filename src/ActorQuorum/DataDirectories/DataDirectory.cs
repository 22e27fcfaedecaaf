using System.Globalization;
using System.Text;
using ActorQuorum.Durability.Log;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>A node's data directory, locked by this process.</summary>
internal sealed class DataDirectory : IDisposable
{
    private const string LockName = "lock";
    private const string HolderName = "holder";
    internal const string LogName = "log";
    private const int HolderBytes = 16;

    private readonly IDisposable _lock;

    private DataDirectory(string path, IdentityFile identity, IDisposable directoryLock)
    {
        Root = path;
        Identity = identity;
        _lock = directoryLock;
    }

    public string Root { get; }

    public IdentityFile Identity { get; }

    /// <summary>
    /// A nonzero number that identifies the directory's content. It changes only when the content is replaced, as by a reset.
    /// </summary>
    public ulong Incarnation => Identity.Incarnation;

    /// <summary>The directory of the write-ahead log, which has at least one segment.</summary>
    public string LogDirectory => GetLogDirectory(Root, Identity.Era);

    /// <summary>The directory of the snapshots. It may not exist yet.</summary>
    public string SnapshotDirectory => GetSnapshotDirectory(Root, Identity.Era);

    public static string GetLogDirectory(string root, int era) => EraDirectories.GetLogPath(root, era);

    public static string GetSnapshotDirectory(string root, int era) => EraDirectories.GetSnapshotPath(root, era);

    /// <summary>Opens the data directory at <paramref name="path"/>, or creates it.</summary>
    /// <exception cref="DataDirectoryException">The directory is locked, is incomplete, or belongs to another node.</exception>
    /// <exception cref="StorageDamagedException">The identity file is damaged.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote to the directory.</exception>
    public static DataDirectory Open(
        IFileSystem files, string path, ulong clusterId, MemberId member, string memberName, Func<ulong> newIncarnation)
    {
        if (memberName.AsSpan().ContainsAnyInRange('\0', '\x1f'))
            throw new ArgumentException("A member's name must not contain control characters.", nameof(memberName));
        files.CreateDirectory(path);
        IDisposable directoryLock = AcquireLock(files, path);
        try
        {
            var directory =
                new DataDirectory(path, ReadOrCreateIdentity(files, path, clusterId, member, memberName, newIncarnation), directoryLock);
            directory.DeleteOtherEras(files);
            return directory;
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>Opens the existing data directory of a stopped node.</summary>
    /// <exception cref="DataDirectoryException">There is no data directory at this path, or another process has locked it.</exception>
    /// <exception cref="StorageDamagedException">The identity file is damaged.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote to the directory.</exception>
    public static DataDirectory OpenStopped(IFileSystem files, string path)
    {
        IReadOnlyList<string> names;
        try
        {
            names = files.List(path);
        }
        catch (DirectoryNotFoundException missing)
        {
            throw new DataDirectoryException($"There is no data directory {path}.", missing);
        }

        if (!names.Contains(IdentityFile.Name))
            throw new DataDirectoryException($"{path} is not a data directory: it has no file {IdentityFile.Name}.");
        IDisposable directoryLock = AcquireLock(files, path);
        try
        {
            var directory = new DataDirectory(path, ReadIdentityAndCheckFormats(files, path), directoryLock);
            if (!HasLog(files, directory.LogDirectory) && EraDirectories.FindData(files, path).Count > 0)
                throw MissingLogError(files, path, directory.LogDirectory);
            files.FlushDirectory(path);
            directory.DeleteOtherEras(files);
            return directory;
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Switches to a new <see cref="IdentityFile.Era"/> by atomically replacing the identity file, then deletes the previous era's data.
    /// The new era's log and snapshots must already be complete and durable.
    /// </summary>
    public static void BeginEra(IFileSystem files, string path, IdentityFile identity)
    {
        identity.Write(files, path);
        DeleteOtherEras(files, path, identity.Era);
    }

    internal static bool IsLockFile(string name) => name is LockName or HolderName;

    public static IDisposable AcquireLock(IFileSystem files, string path)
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

    public void Dispose() => _lock.Dispose();

    private void DeleteOtherEras(IFileSystem files) => DeleteOtherEras(files, Root, Identity.Era);

    /// <summary>
    /// Deletes the previous era's files, and any files of the next era left by an interrupted switch. The directories are not removed.
    /// </summary>
    private static void DeleteOtherEras(IFileSystem files, string path, int era)
    {
        foreach (int other in (ReadOnlySpan<int>)[era - 1, era + 1])
        {
            if (other < 0)
                continue;
            DeleteFiles(files, GetLogDirectory(path, other));
            DeleteFiles(files, GetSnapshotDirectory(path, other));
        }
    }

    internal static void DeleteFiles(IFileSystem files, string directory)
    {
        try
        {
            foreach (string name in files.List(directory))
                files.Delete(Path.Combine(directory, name));
        }
        catch (DirectoryNotFoundException)
        {
        }
    }

    private static IdentityFile ReadIdentityAndCheckFormats(IFileSystem files, string path)
    {
        IdentityFile identity = IdentityFile.Read(files, path);
        NewerFormatCheck.Run(files, path, identity.Era);
        return identity;
    }

    private static IdentityFile ReadOrCreateIdentity(
        IFileSystem files, string path, ulong clusterId, MemberId member, string memberName, Func<ulong> newIncarnation)
    {
        if (!files.List(path).Contains(IdentityFile.Name))
        {
            EraDirectories.ThrowIfDataExists(files, path);
            string first = GetLogDirectory(path, 0);
            files.CreateDirectory(first);

            // If an earlier start crashed before writing the identity file, it may have left an empty first segment.
            files.Delete(Path.Combine(first, SegmentHeader.GetFileName(1)));
            files.FlushDirectory(first);
            return Initialize(files, path, clusterId, member, memberName, newIncarnation);
        }

        IdentityFile identity = ReadIdentityAndCheckFormats(files, path);
        if (identity.ConfiguredClusterId != clusterId || identity.Member != member || identity.MemberName != memberName)
        {
            throw new DataDirectoryException(
                $"The data directory {path} belongs to member {identity.MemberName} ({identity.Member}) "
                + $"of cluster {identity.ConfiguredClusterId:x16}, "
                + $"but this node is member {memberName} ({member}) of cluster {clusterId:x16}. "
                + "Set the right node.data-dir, or restore the cluster id and members from the first start.");
        }

        string log = GetLogDirectory(path, identity.Era);

        // The first segment is made durable before the identity file, so a missing log must have been deleted.
        if (!HasLog(files, log))
            throw MissingLogError(files, path, log);

        // The previous process may have crashed between renaming the identity file and flushing the directory. Other members must
        // never see an incarnation that is not durable.
        files.FlushDirectory(path);
        return identity;
    }

    /// <summary>
    /// Creates the first segment, then the identity file. After a crash in between, the next start deletes the empty log. With the
    /// opposite order, a deleted log could not be distinguished from a log that was never created.
    /// </summary>
    private static IdentityFile Initialize(
        IFileSystem files, string path, ulong clusterId, MemberId member, string memberName, Func<ulong> newIncarnation)
    {
        ulong incarnation = NextNonZero(newIncarnation);
        SegmentFile.Create(
            files, Path.Combine(path, LogName), new SegmentHeader(clusterId, member, incarnation, 1, 0), out _).Dispose();
        var identity = new IdentityFile(clusterId, member, memberName, incarnation);
        identity.Write(files, path);
        return identity;
    }

    /// <summary>
    /// Returns a nonzero random number, because zero means "none" in the log. One retry is enough: the odds of zero are 1 in 2^64.
    /// </summary>
    internal static ulong NextNonZero(Func<ulong> source)
    {
        ulong value = source();
        if (value == 0)
            value = source();
        return value != 0 ? value : throw new InvalidOperationException("The random source returned zero twice, so it is not random.");
    }

    private static bool HasLog(IFileSystem files, string log)
    {
        try
        {
            return files.List(log).Any(name => SegmentHeader.ParseFileName(name) is not null);
        }
        catch (DirectoryNotFoundException)
        {
            return false;
        }
    }

    /// <remarks>
    /// If another era's directories contain data, the identity file may be a stale copy. The error lists those directories, because they
    /// may hold the node's current data.
    /// </remarks>
    private static DataDirectoryException MissingLogError(IFileSystem files, string path, string log)
    {
        IReadOnlyList<string> others = EraDirectories.FindData(files, path);
        string hint = others.Count == 0
            ? "Restore the log"
            : $"{string.Join(" and ", others)} contain data, so the identity may be an older copy. Restore the log or the latest identity";
        return new DataDirectoryException(
            $"The data directory {path} has an identity, but {log} has no log: acknowledged entries may be lost. {hint}, "
            + "or move the whole directory away and let this node join again with an empty one.");
    }

    /// <summary>
    /// Records the process id, so that another process can report who holds the lock. The id is only a hint and is not flushed.
    /// </summary>
    private static void WriteHolder(IFileSystem files, string path)
    {
        string holder = Path.Combine(path, HolderName);
        files.Delete(holder);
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
