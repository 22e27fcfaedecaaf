using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting;
using ActorQuorum.Voting.Discovery;
using Akka.Actor;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// The actor that runs peer discovery for a node in the broadcast election. It broadcasts this node's announcements on schedule, and passes
/// discovered nodes to the election actor. It also stops the node when the node leaves the election.
/// </summary>
internal sealed class VotingNodeActor(
    ActorHost host, VotingView view, PeerDiscovery? discovery, AnnouncementSchedule schedule, Action<VotingStop> stopped)
    : TurnActor(host, VotingActors.TurnMessages)
{
    protected override void Handle(object message)
    {
        switch (message)
        {
            case NodeTick: OnTick(); break;
            case PeerFound:
                discovery?.MarkHandled();
                Host.Election.Tell(message);
                break;
            case AnnounceSoon: schedule.ResetBackoff(Host.Now); break;
            case ElectionEnded(var stop): stopped(stop); break;
            default: Unhandled(message); break;
        }
    }

    private void OnTick()
    {
        Host.Clock.Tell(ClockMessage.NodeTicked);
        if (discovery is not null && schedule.IsDue(Host.Now, view.IsConnected)) discovery.Announce();
    }
}
