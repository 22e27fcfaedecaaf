namespace ActorQuorum.TestKit.Voting;

/// <summary>The former name of <see cref="VotingCoverage"/>.</summary>
[Obsolete("Use VotingCoverage.", DiagnosticId = Obsoletion.Id)]
public sealed record VotingReached : VotingCoverage
{
    public VotingReached()
    {
    }

    internal VotingReached(VotingCoverage counts)
        : base(counts)
    {
    }

    [Obsolete("Use FormationSwitches.", DiagnosticId = Obsoletion.Id)]
    public long GoingsOver { get => FormationSwitches; set => FormationSwitches = value; }
}
