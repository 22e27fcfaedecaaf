using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// The base type of the local messages for the <see cref="VotingNodeActor"/>, which runs discovery for the broadcast election. That actor
/// also handles <see cref="ActorQuorum.Actors.Shared.NodeTick"/>.
/// </summary>
internal abstract record VotingNodeMessage;

/// <summary>Another node announced itself by broadcast.</summary>
internal sealed record NodeFound(VotingMember Member) : VotingNodeMessage;

/// <summary>Requests an early announcement after a member is lost, so that nodes find each other again after a network failure.</summary>
internal sealed record AnnounceSoon : VotingNodeMessage
{
    public static AnnounceSoon Instance { get; } = new();
}

/// <summary>This node has left the election, and its last messages were sent.</summary>
internal sealed record ElectionEnded(VotingStop Stop) : VotingNodeMessage;

/// <summary>The base type of the messages for the <see cref="EpochActor"/>, which makes this node's epoch durable.</summary>
internal abstract record EpochMessage;

internal sealed record SaveEpoch(PersistEpoch Persist) : EpochMessage;

internal sealed record EpochSaved(long Sequence) : EpochMessage;

/// <summary>Tells the <see cref="EpochActor"/> to ignore new epochs, finish its writes, and call <paramref name="Stopped"/>.</summary>
internal sealed record StopEpochs(Action Stopped) : EpochMessage;
