namespace ActorQuorum.Configuration;

/// <summary>Settings for leader election.</summary>
public sealed record ElectionOptions
{
    /// <summary>The election protocol (<c>election.protocol</c>).</summary>
    public ElectionProtocol Protocol { get; init; } = ElectionProtocol.Raft;

    /// <summary>The leader's heartbeat interval (<c>election.heartbeat</c>).</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The minimum election timeout (<c>election.timeout</c>). The actual timeout is randomized, up to twice this value.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>The settings of the constant election (<c>election.constant</c>).</summary>
    public VotingElectionOptions Constant { get; init; } = new();
}
