using ActorQuorum.Core.Voting;

namespace ActorQuorum.Voting.Actors;

// Local messages for the VotingNodeActor, which runs discovery for the broadcast election. That actor also handles NodeTick and PeerFound.

/// <summary>Requests an early announcement after a member is lost, so that nodes find each other again after a network failure.</summary>
internal sealed record AnnounceSoon;

/// <summary>This node has left the election, and its last messages were sent.</summary>
internal sealed record ElectionEnded(VotingStop Stop);

// A message for the EpochActor, which makes this node's epoch durable. That actor also handles PersistEpoch and EpochDurable.

/// <summary>Tells the <see cref="EpochActor"/> to ignore new epochs, finish its writes, and call <paramref name="Stopped"/>.</summary>
internal sealed record StopEpochs(Action Stopped);
