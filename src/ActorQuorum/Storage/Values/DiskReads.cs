using ActorQuorum.Platform.ReadScheduling;

namespace ActorQuorum.Durability.Values;

/// <summary>A thread-local scope that keeps a shared thread, such as the node's event loop, from blocking on disk reads.</summary>
/// <remarks>
/// Work first runs optimistically inside the scope, where reading an uncached value or index block throws. The caller then retries the work
/// on a thread that may block. This way, no operation needs a separate pass to find out which values it will read.
/// </remarks>
internal readonly ref struct DiskReads
{
    /// <summary>
    /// The most index blocks that work inside the scope may read, because this many take milliseconds even if they are cached.
    /// </summary>
    private const int MaxBlocks = 4096;

    [ThreadStatic]
    private static bool t_areForbidden;

    [ThreadStatic]
    private static int t_blocks;

    /// <summary>Whether the current read has missed the cache. Null unless <see cref="TryReadFromCache"/> is running.</summary>
    [ThreadStatic]
    private static bool? t_hasMissed;

    private readonly bool _wereForbidden;

    private DiskReads(bool wereForbidden)
    {
        _wereForbidden = wereForbidden;
        t_areForbidden = true;
        if (!_wereForbidden) t_blocks = 0;
    }

    /// <summary>The bytes that this thread has read from value files and SSTables while it was allowed to block.</summary>
    [field: ThreadStatic]
    public static long FileBytes { get; set; }

    public static bool AreForbidden => t_areForbidden;

    public static bool HasMissed => t_hasMissed == true;

    public static DiskReads Forbid() => new(t_areForbidden);

    /// <summary>
    /// Runs a read with disk access forbidden, and without the cost of an exception for a cache miss. The read gets zeros for each uncached
    /// value, and its result is then discarded, so it must not keep or share anything that it builds.
    /// </summary>
    /// <returns>Null if a value was not cached.</returns>
    public static T? TryReadFromCache<TState, T>(TState state, Func<TState, T> read)
        where T : class
    {
        using var scope = Forbid();
        t_hasMissed = false;
        try
        {
            var result = read(state);
            return t_hasMissed.Value ? null : result;
        }
        catch (ValueUnavailableException failure) when (failure.Problem == ValueProblem.NotCached)
        {
            // A scan of the index throws even here, because it cannot continue without its next block.
            return null;
        }
        finally
        {
            t_hasMissed = null;
        }
    }

    /// <summary>Reports a cache miss while disk reads are forbidden.</summary>
    /// <exception cref="ValueUnavailableException">The read does not run in <see cref="TryReadFromCache"/>.</exception>
    public static void Miss(StoredValue? value, Span<byte> into)
    {
        if (t_hasMissed is null) throw NotCached(value);
        t_hasMissed = true;
        into.Clear();
    }

    /// <summary>
    /// Counts an index block that was read. Work that reads too many is retried on another thread, as after a cache miss.
    /// </summary>
    public static void CountBlock()
    {
        ReadMeter.Spend();
        if (t_areForbidden && ++t_blocks > MaxBlocks) throw NotCached();
    }

    public static ValueUnavailableException NotCached(StoredValue? value = null) => new(ValueProblem.NotCached, value, "It is not cached.");

    public void Dispose() => t_areForbidden = _wereForbidden;
}
