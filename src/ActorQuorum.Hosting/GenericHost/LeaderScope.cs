namespace ActorQuorum.GenericHost;

/// <summary>Holds the term for the services of one scope.</summary>
internal sealed class LeaderScope
{
    private LeaderTerm? _term;

    public LeaderTerm Term
    {
        get => _term ?? throw new InvalidOperationException(
            "A LeaderTerm exists only in a service that was added with AddLeaderHostedService, and in the scoped services that it uses.");
        set => _term = value;
    }
}
