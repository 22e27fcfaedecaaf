namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// An operation as the linearizability search sees it, with the ranks of its call and return. An event's <i>rank</i> is its position in the
/// history, sorted by time.
/// </summary>
internal readonly record struct RankedOperation<TInput, TOutput>(Operation<TInput, TOutput> Operation, int Call, int Return)
{
    /// <summary>The rank of a missing return, which sorts after all events.</summary>
    public const int Never = int.MaxValue;

    /// <summary>Whether the outcome is unknown to the client, or not known yet within this prefix.</summary>
    public bool HasUnknownOutcome => Return == Never;

    public Outcome<TOutput> Outcome => HasUnknownOutcome ? default : Operation.Outcome;
}
