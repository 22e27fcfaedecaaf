namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// A fixed-size block of key versions in revision order. <see cref="KeyHistory"/>, the store's change log, is a linked list of these
/// blocks. One thread writes, and any thread can read.
/// </summary>
internal sealed class HistoryChunk(HistoryChunk? previous, long firstRevision, long precedingBytes)
{
    public const int Length = 1024;

    private volatile HistoryChunk? _previous = previous;
    private volatile HistoryChunk? _next;
    private volatile int _count;

    public long FirstRevision { get; } = firstRevision;

    /// <summary>The total size of all versions added before this chunk.</summary>
    public long PrecedingBytes { get; } = precedingBytes;

    /// <summary>The versions, in revision order. An element is set to null when its version is removed.</summary>
    public KeyVersion?[] Versions { get; } = new KeyVersion?[Length];

    /// <summary>
    /// Whether all versions belong to keys of the Akka.Persistence journal. The value is final once there is a next chunk.
    /// </summary>
    public bool HasOnlyJournals { get; set; } = true;

    /// <summary>The number of versions, including removed versions.</summary>
    public int Count
    {
        get => _count;
        set => _count = value;
    }

    public HistoryChunk? Previous
    {
        get => _previous;
        set => _previous = value;
    }

    public HistoryChunk? Next
    {
        get => _next;
        set => _next = value;
    }

    /// <summary>Returns the position of the first version at or after <paramref name="revision"/>.</summary>
    public int Search(long revision)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (Volatile.Read(ref Versions[middle]) is { } version && version.ModRevision >= revision)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }
}
