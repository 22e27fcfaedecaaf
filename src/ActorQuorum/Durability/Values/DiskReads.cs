using ActorQuorum.Platform.Turns;

namespace ActorQuorum.Durability.Values;

/// <summary>
/// Keeps a shared thread from waiting for the disk. Within the scope, reading a value that is not cached throws, and the caller repeats
/// its work on a thread that may wait. So no operation needs a separate pass to find the values that it will read.
/// </summary>
internal readonly ref struct DiskReads
{
    /// <summary>Reading this many blocks of the index takes milliseconds, even if they are cached.</summary>
    private const int MaxBlocks = 4096;

    [ThreadStatic]
    private static bool t_areForbidden;

    [ThreadStatic]
    private static int t_blocks;

    /// <summary>Null unless <see cref="TryWithout"/> is running.</summary>
    [ThreadStatic]
    private static bool? t_hasMissed;

    private readonly bool _wereForbidden;

    private DiskReads(bool areForbidden) =>
        (_wereForbidden, t_areForbidden, t_blocks) = (t_areForbidden, areForbidden, t_areForbidden ? t_blocks : 0);

    public static bool AreForbidden => t_areForbidden;

    public static bool HasMissed => t_hasMissed == true;

    public static DiskReads Forbid(bool areForbidden = true) => new(areForbidden);

    /// <summary>
    /// Runs a read without the disk, and without an exception for a miss. The read gets zeros for each value that is not cached, and its
    /// result is then dropped. So it must not keep or share anything that it builds.
    /// </summary>
    /// <returns>Null if a value was not cached.</returns>
    public static T? TryWithout<TState, T>(TState state, Func<TState, T> read)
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
            // A scan of the index cannot go on without its next block.
            return null;
        }
        finally
        {
            t_hasMissed = null;
        }
    }

    /// <summary>Reports that a value needs the disk while that is forbidden.</summary>
    /// <exception cref="ValueUnavailableException">The read does not run in <see cref="TryWithout"/>.</exception>
    public static void Miss(StoredValue? value, Span<byte> into)
    {
        if (t_hasMissed is null) throw NotCached(value);
        t_hasMissed = true;
        into.Clear();
    }

    /// <summary>Counts a block of the index. Work that reads too many is repeated on another thread, as after a miss.</summary>
    public static void CountBlock()
    {
        ReadMeter.Spend();
        if (t_areForbidden && ++t_blocks > MaxBlocks) throw NotCached();
    }

    public static ValueUnavailableException NotCached(StoredValue? value = null) => new(ValueProblem.NotCached, value, "It is not cached.");

    public void Dispose() => t_areForbidden = _wereForbidden;
}
