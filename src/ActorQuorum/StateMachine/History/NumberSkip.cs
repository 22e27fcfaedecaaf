namespace ActorQuorum.StateMachine.History;

/// <summary>A jump of the revision or the term, past all numbers that an earlier cluster may have used.</summary>
/// <param name="Target">The new number, if it leaves a gap after the current one.</param>
/// <param name="Fallback">The amount to add otherwise. It is at least 2.</param>
internal readonly record struct NumberSkip(long Target, long Fallback)
{
    public long ApplyTo(long current) => Target > current + 1 ? Target : current + Fallback;
}
