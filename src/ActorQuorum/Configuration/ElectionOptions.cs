using ActorQuorum.Core.Raft.Messages;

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

    /// <summary>
    /// How much this node is preferred as Raft's leader (<c>election.priority</c>), from 0 to 100. The default is 1. A healthy member
    /// with a higher priority takes over the leadership. A member with priority 0 leads only if no other member can.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is below 0 or above 100.</exception>
    public int Priority
    {
        get;
        init => field = value is >= 0 and <= Candidacy.MaxPriority
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, $"Election.Priority must be from 0 to {Candidacy.MaxPriority}.");
    } = Candidacy.DefaultPriority;

    /// <summary>
    /// The settings of the broadcast election (<c>election.constant</c>), used only with <see cref="ElectionProtocol.Constant"/>.
    /// </summary>
    public VotingElectionOptions Constant { get; init; } = new();
}
