namespace ActorQuorum.StateMachine.Mvcc;

/// <summary>
/// A forward jump of the store's revision or the Raft term after a restore, past all numbers that the original cluster may have used. It
/// keeps revisions and terms from being issued twice.
/// </summary>
/// <param name="Target">The new number, if it leaves a gap after the current one.</param>
/// <param name="Fallback">The amount to add otherwise. It is at least 2.</param>
internal readonly record struct NumberSkip(long Target, long Fallback)
{
    private const long MarkerMask = 0xFFFF;
    private const long MoveMarker = 0xC0B1;

    /// <summary>
    /// Whether a number has the low 16 bits that <see cref="MarkAsMove"/> sets. One in 65,536 other numbers matches by chance.
    /// </summary>
    public static bool HasMoveMarker(long number) => (number & MarkerMask) == MoveMarker;

    /// <summary>
    /// Rounds both numbers up so that their low 16 bits are a fixed pattern, the move marker. A data directory that was moved elsewhere can
    /// look like a restored one, although it has lost no writes, and the marker records that possibility. It is encoded in the numbers
    /// themselves, so that every state that has the numbers also has the marker.
    /// </summary>
    public NumberSkip MarkAsMove() => new(Target == 0 ? 0 : AddMarker(Target), AddMarker(Fallback));

    public long ApplyTo(long current) => Target > current + 1 ? Target : current + Fallback;

    private static long AddMarker(long number) => number + ((MoveMarker - number) & MarkerMask);
}
