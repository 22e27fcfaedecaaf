namespace ActorQuorum.StateMachine.History;

/// <summary>A jump of the revision or the term, past all numbers that an earlier cluster may have used.</summary>
/// <param name="Target">The new number, if it leaves a gap after the current one.</param>
/// <param name="Fallback">The amount to add otherwise. It is at least 2.</param>
internal readonly record struct NumberSkip(long Target, long Fallback)
{
    private const long MarkMask = 0xFFFF;
    private const long MoveMark = 0xC0B1;

    /// <summary>Whether a target or an amount comes from <see cref="MarkAsMove"/>. One in 65,536 others matches by chance.</summary>
    public static bool HasMoveMark(long number) => (number & MarkMask) == MoveMark;

    /// <summary>
    /// Rounds both numbers up to a value which shows that the files may merely have been moved. The mark is part of the numbers, because
    /// members of every release store those.
    /// </summary>
    public NumberSkip MarkAsMove() => new(Target == 0 ? 0 : AddMark(Target), AddMark(Fallback));

    public long ApplyTo(long current) => Target > current + 1 ? Target : current + Fallback;

    private static long AddMark(long number) => number + ((MoveMark - number) & MarkMask);
}
