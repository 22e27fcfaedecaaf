using ActorQuorum.Core.Voting;
using ActorQuorum.Remoting;
using ActorQuorum.Roles;
using ActorQuorum.Voting.Discovery;
using ActorQuorum.Voting.Epochs;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Voting.Actors;

/// <summary>The settings and dependencies of a voting node's actors, supplied by the real host or the simulator.</summary>
internal sealed record VotingSetup
{
    public required VotingOptions Options { get; init; }

    public required IEpochStore Epochs { get; init; }

    public required IPeers Peers { get; init; }

    /// <summary>Finds other nodes by broadcast; null disables discovery.</summary>
    public NodeDiscovery? Discovery { get; init; }

    /// <summary>The initial interval between announcements.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum interval between announcements.</summary>
    public TimeSpan MaxPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum number of messages that an actor handles in one batch.</summary>
    public int TurnMessages { get; init; } = 1024;

    /// <summary>The scripts that run when the node becomes master or stops being master; null for none.</summary>
    public RoleScripts? Roles { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>Called once when the node leaves the election, after it has sent its last message.</summary>
    public required Action<VotingStop> Stopped { get; init; }
}
