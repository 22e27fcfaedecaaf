namespace ActorQuorum.Voting;

public sealed partial record VotingNodeOptions
{
    [Obsolete("Use MaxPause.", DiagnosticId = Obsoletion.Id)]
    public TimeSpan LongestPause { get => MaxPause; init => MaxPause = value; }
}
