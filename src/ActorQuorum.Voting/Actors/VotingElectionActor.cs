using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// Hosts the state machine of the broadcast election (<see cref="VotingCore"/>). It passes each message to the state machine, and after
/// each <i>turn</i> (a batch of mailbox messages) carries out the resulting effects: storing the epoch, publishing role changes and sending
/// messages.
/// </summary>
/// <remarks>
/// Connection events go directly to this actor, because the state machine must learn of a peer before it handles that peer's first message.
/// </remarks>
internal sealed class VotingElectionActor(ActorHost host, VotingCore core, IPeers peers, VotingView view, VotingLogger log)
    : TurnActor(host, VotingActors.TurnMessages)
{
    private ElectionSnapshot _snapshot = ElectionSnapshot.Capture(core, default);

    protected override void Handle(object message)
    {
        switch (message)
        {
            case FromPeer(_, Ballot(var ballot)): Step(new MessageReceived(ballot)); break;
            case Tick: OnTick(); break;
            case VotingInput input: Step(input); break;
            case UnknownPeerConnected unknown: Step(new PeerFound(ToMember(unknown))); break;
            case PeerLost(var peer): Step(new ConnectionBroken(peer)); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        var effects = core.EndTurn();
        if (effects.Persist is { } persist) Host.Storage.Tell(persist);

        // Publish role changes before sending, because the next master may take over as soon as it learns that this node has resigned.
        Publish(effects);
        Send(effects);
        foreach (var votingEvent in effects.Events) OnEvent(votingEvent);
        if (effects.Stop is { } stop)
        {
            log.Write(stop);
            Host.Node.Tell(new ElectionEnded(stop));
        }

        core.BeginTurn();
    }

    private static VotingMember ToMember(UnknownPeerConnected unknown)
    {
        var (hostName, port) = HostAndPort.Parse(unknown.Address.Address);
        return new(unknown.Peer, unknown.Address.Name, hostName, port, unknown.BirthMs);
    }

    private void Step(VotingInput input) => core.Step(Host.Now, input);

    private void OnTick()
    {
        Host.Clock.Tell(ClockMessage.ElectionTicked);
        Step(VotingTick.Instance);
    }

    private void Publish(VotingEffects effects)
    {
        var snapshot = ElectionSnapshot.Capture(core, _snapshot);
        if (!snapshot.Equals(_snapshot)) view.Update(_snapshot = snapshot);
        foreach (var change in effects.RoleChanges)
        {
            log.Write(change);
            view.PublishRoleChange(change);
        }
    }

    private void Send(VotingEffects effects)
    {
        foreach (var member in effects.Connect) peers.Connect(member.Id, PeerContact.GetAddress(member));
        foreach (var message in effects.Messages) peers.Send(message.To, new Ballot(message));
        foreach (var member in effects.Disconnect) peers.Disconnect(member);
    }

    private void OnEvent(VotingEvent votingEvent)
    {
        view.Update(votingEvent);
        log.Write(votingEvent);
        if (votingEvent is MemberLost) Host.Node.Tell(new AnnounceSoon());
    }
}
