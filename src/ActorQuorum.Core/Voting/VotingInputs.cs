using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>An input to the core. All input types are declared in this file.</summary>
internal abstract record VotingInput;

/// <summary>Time has passed. Send this every <see cref="VotingOptions.Tick"/>.</summary>
internal sealed record VotingTick : VotingInput
{
    public static VotingTick Instance { get; } = new();
}

/// <summary>A node was discovered through a datagram or an incoming connection. Must precede that node's first message.</summary>
internal sealed record PeerFound(VotingMember Member) : VotingInput;

internal sealed record MessageReceived(VotingMessage Message) : VotingInput;

/// <summary>A connection broke. The peer may reconnect, so it counts as lost only if it stays silent.</summary>
internal sealed record ConnectionBroken(MemberId Peer) : VotingInput;

internal sealed record EpochDurable(long Sequence) : VotingInput;

/// <summary>An operator asks this node to leave.</summary>
internal sealed record Dispatch : VotingInput
{
    public static Dispatch Instance { get; } = new();
}
