using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Actors;

// Local messages for the VotingNodeActor, which runs discovery for the broadcast election. That actor also handles NodeTick.

/// <summary>Another node announced itself by broadcast.</summary>
internal sealed record NodeFound(VotingMember Member);

/// <summary>Requests an early announcement after a member is lost, so that nodes find each other again after a network failure.</summary>
internal sealed record AnnounceSoon;

/// <summary>This node has left the election, and its last messages were sent.</summary>
internal sealed record ElectionEnded(VotingStop Stop);

// Messages for the EpochActor, which makes this node's epoch durable.

internal sealed record SaveEpoch(PersistEpoch Persist);

internal sealed record EpochSaved(long Sequence);

/// <summary>Tells the <see cref="EpochActor"/> to ignore new epochs, finish its writes, and call <paramref name="Stopped"/>.</summary>
internal sealed record StopEpochs(Action Stopped);
