using ActorQuorum.Platform.Files;

namespace ActorQuorum.Platform.LocalFiles;

/// <summary>
/// The <see cref="IFileSystem"/> implementation for real disks, which nodes use in production. It creates files that only their owner can
/// access, and on Windows retries operations on files that other programs have open.
/// </summary>
internal sealed class LocalFileSystem : IFileSystem
{
    public FileDescriptorBudget Descriptors => FileDescriptorBudget.Process;

    public void CreateDirectory(string directory) => AtomicFile.CreateDirectory(directory, isPrivate: true);

    public IReadOnlyList<string> ListDirectories(string directory) =>
        [.. Directory.EnumerateDirectories(directory).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    public IReadOnlyList<string> List(string directory)
    {
        // Windows would report an invalid parameter.
        if (OperatingSystem.IsWindows() && File.Exists(directory)) throw new DirectoryNotFoundException($"{directory} is not a directory.");
        return [.. Directory.EnumerateFiles(directory).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];
    }

    public IFile Open(string path, bool create) => OpenWhenFree(path, () => new(path, create));

    public IFile OpenRead(string path) => OpenWhenFree(path, () => LocalFile.OpenRead(path));

    public IFile OpenReadAtOnce(string path) => LocalFile.OpenRead(path);

    public void Rename(string from, string to) => LockedFileRetry.Wait(to, () => TryRename(from, to), Thread.Sleep);

    public bool TryRename(string from, string to)
    {
        if (OperatingSystem.IsWindows()) return WindowsFiles.TryMove(from, to, replaces: true);
        File.Move(from, to, overwrite: true);
        return true;
    }

    public bool TryLink(string existing, string added) => PlatformCalls.TryLink(existing, added);

    public void Delete(string path) => LockedFileRetry.Wait(path, () => TryDelete(path), Thread.Sleep);

    public bool TryDelete(string path)
    {
        try
        {
            File.Delete(path);
            return true;
        }
        catch (Exception e) when (OperatingSystem.IsWindows() && (WindowsFiles.IsSharingViolation(e) || e is UnauthorizedAccessException))
        {
            // Windows denies access to a file that is mapped, or that is deleted but still open.
            return false;
        }
    }

    public void FlushDirectory(string directory) => PlatformCalls.FlushDirectory(directory);

    public long GetFreeBytes(string directory) => FreeSpace.MeasureDisk(directory).FreeBytes;

    public long GetSizeBytes(string directory) => FreeSpace.MeasureDisk(directory).SizeBytes;

    public IDisposable? TryLock(string path)
    {
        FileStream file;
        try
        {
            file = PrivateFiles.Open(path, FileMode.OpenOrCreate, FileShare.None);
        }
        catch (IOException failure) when (WindowsFiles.IsSharingViolation(failure) || PlatformCalls.IsHeldElsewhere(failure.HResult))
        {
            return null;
        }

        // Lock the file explicitly on Unix. FileShare.None also locks it, but an environment variable can disable .NET's file locking.
        try
        {
            if (OperatingSystem.IsWindows() || PlatformCalls.TryLockExclusively(file.SafeFileHandle, path))
                return new HeldLock(file, path);
        }
        catch
        {
            file.Dispose();
            throw;
        }

        file.Dispose();
        return null;
    }

    private static LocalFile OpenWhenFree(string path, Func<LocalFile> open)
    {
        LocalFile? file = null;
        LockedFileRetry.Wait(path, () => WindowsFiles.TryUse(() => file = open()), Thread.Sleep);
        return file!;
    }

    private sealed class HeldLock(FileStream file, string path) : INamedFile, IDisposable
    {
        private readonly FileIdentity _identity = new(file.SafeFileHandle, path);

        /// <summary>Windows does not allow a file that is open exclusively to be deleted or renamed, so it cannot change there.</summary>
        public string? FindChange() => OperatingSystem.IsWindows() ? null : _identity.FindChange(minLength: 0);

        public void Dispose() => file.Dispose();
    }
}
