using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// An LRU cache of read handles for <see cref="ValueFiles"/>, which bounds the number of file descriptors that a large store uses. A file
/// that is being read stays open, so the limit can be exceeded by the number of reading threads. This class is thread-safe.
/// </summary>
internal sealed class FileHandleCache(Func<int, IFile> open, int maxCount)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _oldestFirst = new();

    /// <inheritdoc cref="IFile.Read"/>
    /// <exception cref="IOException">The file cannot be opened or read.</exception>
    public int Read(ValueFile file, long offset, Span<byte> into)
    {
        var entry = Enter(file);
        try
        {
            // Open under the entry's own lock, so that other files can be opened and read in the meantime.
            lock (entry.Opening) entry.Handle ??= open(file.Number);
            return entry.Handle.Read(offset, into);
        }
        finally
        {
            Leave(entry);
        }
    }

    /// <inheritdoc cref="IFile.TryReadAtOnce"/>
    public bool TryReadAtOnce(int number, long offset, Span<byte> into)
    {
        Entry entry;
        lock (_gate)
        {
            if (!_entries.TryGetValue(number, out var node)) return false;
            _oldestFirst.Remove(node);
            _oldestFirst.AddLast(node);
            entry = node.Value;
            Interlocked.Increment(ref entry.ReferenceCount);
        }

        try
        {
            return entry.Handle?.TryReadAtOnce(offset, into) == true;
        }
        finally
        {
            Leave(entry);
        }
    }

    /// <summary>Closes a file when its readers have finished. Later reads throw <see cref="ObjectDisposedException"/>.</summary>
    public void Close(ValueFile file)
    {
        lock (_gate)
        {
            file.IsClosed = true;
            if (_entries.TryGetValue(file.Number, out var node)) Remove(node);
        }
    }

    /// <summary>Makes the next read open the file again by its name.</summary>
    public void Reopen(ValueFile file)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(file.Number, out var node)) Remove(node);
        }
    }

    private Entry Enter(ValueFile file)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(file.IsClosed, file);
            if (_entries.TryGetValue(file.Number, out var node)) _oldestFirst.Remove(node);
            else _entries[file.Number] = node = new(new(file.Number));
            _oldestFirst.AddLast(node);
            Interlocked.Increment(ref node.Value.ReferenceCount);
            if (_entries.Count > maxCount) Remove(_oldestFirst.First!);
            return node.Value;
        }
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        _entries.Remove(node.Value.Number);
        _oldestFirst.Remove(node);
        Leave(node.Value);
    }

    private static void Leave(Entry entry)
    {
        if (Interlocked.Decrement(ref entry.ReferenceCount) == 0) entry.Handle?.Dispose();
    }

    private sealed class Entry(int number)
    {
        /// <summary>The reference count: one for each reader, plus one while the cache contains the entry.</summary>
        public int ReferenceCount = 1;

        public int Number => number;

        public Lock Opening { get; } = new();

        public IFile? Handle { get; set; }
    }
}
