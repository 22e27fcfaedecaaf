namespace ActorQuorum.Platform.Turns;

/// <summary>Ends a read that has outgrown its lane. <see cref="ReadLanes"/> repeats it in a larger one.</summary>
#pragma warning disable CA1032, CA1064 // It never leaves the node.
internal sealed class LongReadException(long steps) : Exception("The read needs a larger lane.")
#pragma warning restore CA1032, CA1064
{
    /// <summary>The read has at least this many steps.</summary>
    public long Steps => steps;
}

/// <summary>
/// Counts the work of the read on this thread, in steps of about a key, a block or 256 bytes. Outside a scope, counting has no effect, so
/// commands and upkeep can use the same code as reads.
/// </summary>
internal readonly ref struct ReadMeter
{
    /// <summary>A read may take this many steps on a shared thread. That is well below a millisecond.</summary>
    public const int SharedSteps = 1024;

    private const int BytesPerStep = 256;

    [ThreadStatic]
    private static long t_spent;

    [ThreadStatic]
    private static long t_limit;

    /// <summary>Gets the steps that the read needs, and returns its new limit or throws. Null outside a scope.</summary>
    [ThreadStatic]
    private static Func<long, long>? t_extend;

    private readonly long _outerSpent = t_spent;
    private readonly long _outerLimit = t_limit;
    private readonly Func<long, long>? _outerExtend = t_extend;

    private ReadMeter(long limit, Func<long, long> extend)
    {
        t_spent = 0;
        t_limit = limit;
        t_extend = extend;
    }

    public static ReadMeter Begin(long limit, Func<long, long> extend) => new(limit, extend);

    /// <summary>Begins a read that ends with a <see cref="LongReadException"/> after <see cref="SharedSteps"/>.</summary>
    public static ReadMeter BeginShared() => new(SharedSteps, static steps => throw new LongReadException(steps));

    public static void Spend(long steps = 1)
    {
        t_spent += steps;
        if (t_spent > t_limit) Extend(t_spent);
    }

    public static void SpendBytes(long sizeBytes) => Spend(sizeBytes / BytesPerStep);

    /// <summary>Announces steps that are certain, so that the read changes its lane before it has wasted any work.</summary>
    public static void Expect(long steps)
    {
        if (t_spent + steps <= t_limit) return;
        Extend(t_spent + steps);

        // The steps are still granted in pieces, between which the read can pause or end.
        t_limit = Math.Min(t_limit, t_spent + ReadLanes.ShortSteps);
    }

    /// <summary>Announces likely bytes. A wrong guess can only take the read off a shared thread.</summary>
    public static void GuessBytes(long sizeBytes) => Expect(Math.Min(sizeBytes / BytesPerStep, SharedSteps));

    /// <summary>Lets the rest of the read run where it is. Use it for work that has a small limit of its own.</summary>
    public static void Excuse() => t_limit = long.MaxValue;

    public void Dispose()
    {
        t_spent = _outerSpent;
        t_limit = _outerLimit;
        t_extend = _outerExtend;
    }

    private static void Extend(long steps) => t_limit = t_extend?.Invoke(steps) ?? long.MaxValue;
}
