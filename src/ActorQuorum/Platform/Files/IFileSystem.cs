namespace ActorQuorum.Platform.Files;

/// <summary>The file operations that the log and snapshots need, abstracted so that the simulator can inject disk faults.</summary>
/// <remarks>
/// If another program has a file open on Windows, calls wait and retry (see <see cref="LockedFileRetry"/>). Those that begin with "Try"
/// never wait.
/// </remarks>
internal interface IFileSystem
{
    /// <summary>The file descriptor budget that open files count toward.</summary>
    FileDescriptorBudget Descriptors => FileDescriptorBudget.Unlimited;

    /// <summary>Durably creates <paramref name="directory"/> and its missing parents.</summary>
    void CreateDirectory(string directory);

    /// <summary>Returns the names (not paths) of the files in <paramref name="directory"/>, in ordinal order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Returns the names (not paths) of the directories in <paramref name="directory"/>, in ordinal order.</summary>
    IReadOnlyList<string> ListDirectories(string directory);

    /// <summary>
    /// Opens a file for reading and appending. If <paramref name="create"/> is true, a missing file is created. The new file is durable
    /// only after <see cref="FlushDirectory"/>. On Windows, a file can have only one such handle at a time.
    /// </summary>
    /// <exception cref="FileNotFoundException">The file is missing, and <paramref name="create"/> is false.</exception>
    IFile Open(string path, bool create);

    /// <summary>Opens a file only for reading. The file can have other readers and a writer at the same time.</summary>
    /// <exception cref="FileNotFoundException">The file is missing.</exception>
    IFile OpenRead(string path);

    /// <summary>Like <see cref="OpenRead"/>, but fails instead of waiting if another program has the file open exclusively.</summary>
    IFile OpenReadAtOnce(string path) => OpenRead(path);

    /// <summary>
    /// Renames a file within its directory, overwriting the target if it exists. Durable only after <see cref="FlushDirectory"/>.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>Like <see cref="Rename"/>, but returns false if another program holds one of the files.</summary>
    bool TryRename(string from, string to)
    {
        Rename(from, to);
        return true;
    }

    /// <summary>
    /// Creates a hard link, which can be in another directory. Durable only after <see cref="FlushDirectory"/>. Returns false if the file
    /// system has no hard links.
    /// </summary>
    bool TryLink(string existing, string added) => false;

    /// <summary>Deletes a file if it exists. Durable only after <see cref="FlushDirectory"/>.</summary>
    void Delete(string path);

    /// <summary>Like <see cref="Delete"/>, but returns false if another program holds the file.</summary>
    bool TryDelete(string path)
    {
        Delete(path);
        return true;
    }

    /// <summary>Gives other programs time to release a file.</summary>
    void Pause(TimeSpan time) => Thread.Sleep(time);

    /// <summary>Makes the creations, renames and deletions in <paramref name="directory"/> durable.</summary>
    void FlushDirectory(string directory);

    long GetFreeBytes(string directory);

    /// <summary>Returns the space that would be free if the disk had no files.</summary>
    long GetSizeBytes(string directory) => long.MaxValue;

    /// <summary>
    /// Locks the file at <paramref name="path"/> until the result is disposed or the process dies. Returns null if it is already locked, by
    /// another process or by this one. The result can be an <see cref="INamedFile"/>.
    /// </summary>
    IDisposable? TryLock(string path);
}

/// <summary>An open append-only file with random-access reads, as returned by <see cref="IFileSystem"/>.</summary>
internal interface IFile : INamedFile, IDisposable
{
    /// <summary>The length of the file in bytes, excluding preallocated space.</summary>
    long Length { get; }

    /// <summary>Appends bytes. They are durable only after <see cref="Flush"/>. A failed call may have written some of them.</summary>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    void Append(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Writes bytes of the file again in place, which needs no free space, and cuts off everything after them. Both are durable only after
    /// <see cref="Flush"/>. Only the log's files support this.
    /// </summary>
    void RewriteTail(long offset, ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

    /// <summary>
    /// Preallocates space by writing zeros after the content. Later appends overwrite the zeros without changing the file size, so a
    /// flush does not have to write metadata. After a crash, the file may still end with the zeros. Does nothing if the disk is full.
    /// </summary>
    void Preallocate(int bytes)
    {
    }

    /// <summary>Removes unused preallocated space. Durable only after <see cref="Flush"/>.</summary>
    void Trim()
    {
    }

    /// <summary>
    /// Reads at <paramref name="offset"/>. Returns the number of bytes read, which is less than requested only at the end of the file.
    /// </summary>
    int Read(long offset, Span<byte> into);

    /// <summary>Fills the buffer if the bytes are in the page cache. Returns false otherwise, and after any error.</summary>
    bool TryReadAtOnce(long offset, Span<byte> into) => false;

    /// <summary>Advises the operating system to drop the flushed bytes before the last append from its page cache.</summary>
    void Uncache()
    {
    }

    /// <summary>Makes all appended bytes durable (fdatasync). After a failure, the file must not be used again.</summary>
    void Flush();
}
