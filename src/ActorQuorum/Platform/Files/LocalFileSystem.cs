namespace ActorQuorum.Platform.Files;

internal sealed class LocalFileSystem : IFileSystem
{
    private const int SharingViolation = unchecked((int)0x80070020);

    public DescriptorAccount Descriptors => DescriptorAccount.Process;

    public void CreateDirectory(string directory)
    {
        var missing = new Stack<string>();
        for (string? path = Path.GetFullPath(directory); path is not null && !Directory.Exists(path); path = Path.GetDirectoryName(path))
            missing.Push(path);
        foreach (string path in missing)
        {
            PrivateFiles.CreateDirectory(path);
            if (Path.GetDirectoryName(path) is { } parent)
                PlatformCalls.FlushDirectory(parent);
        }
    }

    public IReadOnlyList<string> ListDirectories(string directory) =>
        [.. Directory.EnumerateDirectories(directory).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    public IReadOnlyList<string> List(string directory)
    {
        string[] names = Directory.GetFiles(directory);
        for (int i = 0; i < names.Length; i++)
            names[i] = Path.GetFileName(names[i]);
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    }

    public IFile Open(string path, bool create) => new LocalFile(path, create);

    public IFile OpenRead(string path) => LocalFile.OpenRead(path);

    public void Rename(string from, string to) => File.Move(from, to, overwrite: true);

    public bool TryLink(string existing, string added) => PlatformCalls.TryLink(existing, added);

    public void Delete(string path) => File.Delete(path);

    public void FlushDirectory(string directory) => PlatformCalls.FlushDirectory(directory);

    public long GetFreeBytes(string directory) => FreeSpace.Measure(directory);

    public IDisposable? TryLock(string path)
    {
        FileStream file;
        try
        {
            file = PrivateFiles.Open(path, FileMode.OpenOrCreate, FileShare.None);
        }
        catch (IOException refusal) when (refusal.HResult == SharingViolation || PlatformCalls.IsHeldElsewhere(refusal.HResult))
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

    private sealed class HeldLock(FileStream file, string path) : INamedFile, IDisposable
    {
        private readonly FileIdentity _identity = new(file.SafeFileHandle, path);

        /// <summary>Windows lets nobody delete or rename a file that is open exclusively.</summary>
        public string? FindChange() => OperatingSystem.IsWindows() ? null : _identity.FindChange(minLength: 0);

        public void Dispose() => file.Dispose();
    }
}
