using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// An input to <see cref="VotingCore"/>, the state machine of the broadcast election. All input types are declared in this file.
/// </summary>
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

/// <summary>The epoch of the <see cref="PersistEpoch"/> request with this sequence number is on the disk.</summary>
internal sealed record EpochDurable(long Sequence) : VotingInput;

/// <summary>An operator asks this node to leave gracefully.</summary>
internal sealed record Dispatch : VotingInput
{
    public static Dispatch Instance { get; } = new();
}
