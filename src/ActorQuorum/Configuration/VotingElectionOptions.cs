namespace ActorQuorum.Configuration;

/// <summary>How the nodes of a broadcast election choose their master.</summary>
public enum VotingMetric
{
    /// <summary>The node that started first is preferred, so the master rarely changes.</summary>
    BirthTime,

    /// <summary>The node with the lowest port is preferred, so an operator can choose the master.</summary>
    Port,
}

/// <summary>The action that a node in a broadcast election takes when it cannot reach a majority.</summary>
public enum OnMinority
{
    /// <summary>The node logs the reason and exits.</summary>
    Exit,

    /// <summary>The node keeps running without a master and rejoins when it can.</summary>
    Wait,
}

/// <summary>
/// The settings of the broadcast election (<c>election.constant</c>), an alternative to Raft in which nodes discover each other and vote
/// continuously for a master, without a replicated log.
/// </summary>
public sealed record VotingElectionOptions
{
    /// <summary>How the nodes choose their master (<c>election.constant.metric</c>).</summary>
    public VotingMetric Metric { get; init; } = VotingMetric.BirthTime;

    /// <summary>How often a node sends its vote to the others (<c>election.constant.heartbeat</c>).</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long all votes must be unchanged before they are counted (<c>election.constant.settle</c>).</summary>
    public TimeSpan Settle { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a new node looks for others before it can elect itself (<c>election.constant.discovery-window</c>).</summary>
    public TimeSpan DiscoveryWindow { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long a master keeps acting without hearing from a majority (<c>election.constant.stop-acting</c>).</summary>
    public TimeSpan StopActing { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a member can be silent before it is considered lost (<c>election.constant.lost</c>). The value must exceed
    /// <see cref="StopActing"/>, so that two masters never act at the same time as long as clocks run at about the same rate.
    /// </summary>
    public TimeSpan Lost { get; init; } = TimeSpan.FromMilliseconds(800);

    /// <summary>The action to take when the node cannot reach a majority (<c>election.constant.on-minority</c>).</summary>
    public OnMinority OnMinority { get; init; } = OnMinority.Exit;
}
