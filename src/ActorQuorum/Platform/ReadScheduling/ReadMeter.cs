namespace ActorQuorum.Platform.ReadScheduling;

/// <summary>Aborts a read that has exceeded its cost limit. <see cref="ReadScheduler"/> restarts it with a higher limit.</summary>
#pragma warning disable CA1064 // It never leaves the node.
internal sealed class LongReadException(long steps) : Exception("The read needs a larger lane.")
#pragma warning restore CA1064
{
    /// <summary>A lower bound on the read's cost, in steps.</summary>
    public long Steps => steps;
}

/// <summary>
/// A thread-local scope that measures the cost of the current read, so that an expensive read can be moved off a shared thread to
/// <see cref="ReadScheduler"/>. Storage code reports its work in *steps*, each about one key, one block or 256 bytes. At the limit, a
/// callback either raises the limit or aborts the read. Outside a scope, reporting has no effect, so writes and background maintenance can
/// share code with reads.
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

    /// <summary>
    /// The callback that receives the steps that the read needs, and returns its new limit or throws. Null outside a scope.
    /// </summary>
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

    /// <summary>
    /// Begins a read on a shared thread, which is aborted with a <see cref="LongReadException"/> after <see cref="SharedSteps"/>.
    /// </summary>
    public static ReadMeter BeginShared() => new(SharedSteps, static steps => throw new LongReadException(steps));

    public static void Spend(long steps = 1)
    {
        t_spent += steps;
        if (t_spent > t_limit) Extend(t_spent);
    }

    public static void SpendBytes(long sizeBytes) => Spend(sizeBytes / BytesPerStep);

    /// <summary>
    /// Announces steps that are certain to follow, so that an expensive read is rescheduled before it has wasted any work.
    /// </summary>
    public static void Expect(long steps)
    {
        if (t_spent + steps <= t_limit) return;
        Extend(t_spent + steps);

        // Extend may have granted all the announced steps at once. Lower the limit again, so that the callback still runs at regular
        // intervals and can pause or cancel the read.
        t_limit = Math.Min(t_limit, t_spent + ReadScheduler.ShortSteps);
    }

    /// <summary>
    /// Announces bytes that the read will probably process. The announcement is capped at <see cref="SharedSteps"/>, so the worst effect of
    /// a wrong guess is that the read leaves a shared thread.
    /// </summary>
    public static void GuessBytes(long sizeBytes) => Expect(Math.Min(sizeBytes / BytesPerStep, SharedSteps));

    /// <summary>Removes the limit for the rest of the read. Use it for work that has a small bound of its own.</summary>
    public static void RemoveLimit() => t_limit = long.MaxValue;

    public void Dispose()
    {
        t_spent = _outerSpent;
        t_limit = _outerLimit;
        t_extend = _outerExtend;
    }

    private static void Extend(long steps) => t_limit = t_extend?.Invoke(steps) ?? long.MaxValue;
}
