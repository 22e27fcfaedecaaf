namespace ActorQuorum.GenericHost;

/// <summary>
/// A scoped service that holds the current <see cref="LeaderTerm"/>, so that a leader service and its scoped dependencies can inject the
/// term. <see cref="LeaderService{T}"/> sets it for each run.
/// </summary>
internal sealed class LeaderScope
{
    public LeaderTerm Term
    {
        get => field ?? throw new InvalidOperationException(
            "A LeaderTerm exists only in a service that was added with AddLeaderHostedService, and in the scoped services that it uses.");
        set;
    }
}
