namespace ActorQuorum.Platform.Files;

/// <summary>
/// An in-memory file system. A diskless node uses it to hold a snapshot that is being sent. One thread can write while others read.
/// </summary>
internal sealed class MemoryFiles : IFileSystem
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Content> _files = new(StringComparer.Ordinal);

    public void CreateDirectory(string directory)
    {
    }

    public IReadOnlyList<string> ListDirectories(string directory)
    {
        lock (_gate)
        {
            return
            [
                .. _files.Keys.Select(path => Path.GetDirectoryName(path)).Where(path => Path.GetDirectoryName(path) == directory)
                    .Select(path => Path.GetFileName(path)!).Distinct().Order(StringComparer.Ordinal),
            ];
        }
    }

    public IReadOnlyList<string> List(string directory)
    {
        lock (_gate)
            return [.. _files.Keys.Where(path => Path.GetDirectoryName(path) == directory).Select(path => Path.GetFileName(path)!)];
    }

    public IFile Open(string path, bool create)
    {
        lock (_gate)
        {
            if (!_files.TryGetValue(path, out Content? content))
                _files[path] = content = create ? new Content() : throw new FileNotFoundException($"There is no file {path}.", path);
            return content;
        }
    }

    public IFile OpenRead(string path) => Open(path, create: false);

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            if (!_files.Remove(from, out Content? content))
                throw new FileNotFoundException($"There is no file {from}.", from);
            _files[to] = content;
        }
    }

    public void Delete(string path)
    {
        lock (_gate)
            _files.Remove(path);
    }

    public void FlushDirectory(string directory)
    {
    }

    public long GetFreeBytes(string directory) => long.MaxValue;

    public IDisposable? TryLock(string path) => throw new NotSupportedException("In-memory files cannot be locked.");

    /// <summary>Stores the content in chunks, because a single array has a size limit and must be copied to grow.</summary>
    private sealed class Content : IFile
    {
        private const int ChunkBytes = 1 << 20;
        private readonly Lock _gate = new();
        private readonly List<byte[]> _chunks = [];
        private long _length;

        public long Length => Interlocked.Read(ref _length);

        public void Append(ReadOnlySpan<byte> bytes)
        {
            lock (_gate)
            {
                while (!bytes.IsEmpty)
                {
                    int at = (int)(_length % ChunkBytes);
                    if (at == 0)
                        _chunks.Add(new byte[ChunkBytes]);
                    ReadOnlySpan<byte> slice = bytes[..Math.Min(bytes.Length, ChunkBytes - at)];
                    slice.CopyTo(_chunks[^1].AsSpan(at));
                    Interlocked.Add(ref _length, slice.Length);
                    bytes = bytes[slice.Length..];
                }
            }
        }

        public int Read(long offset, Span<byte> into)
        {
            lock (_gate)
            {
                int total = (int)Math.Clamp(_length - offset, 0, into.Length);
                for (int read = 0; read < total;)
                {
                    byte[] chunk = _chunks[(int)((offset + read) / ChunkBytes)];
                    int at = (int)((offset + read) % ChunkBytes);
                    int count = Math.Min(total - read, ChunkBytes - at);
                    chunk.AsSpan(at, count).CopyTo(into[read..]);
                    read += count;
                }

                return total;
            }
        }

        public void Flush()
        {
        }

        /// <summary>Does nothing, because everyone who opens the file shares this object.</summary>
        public void Dispose()
        {
        }
    }
}
