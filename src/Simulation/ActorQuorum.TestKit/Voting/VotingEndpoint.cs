using System.Net;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;
using Akka.Actor;

namespace ActorQuorum.TestKit.Voting;

/// <summary>
/// Connects a node of a simulated broadcast election to the <see cref="VotingNetwork"/>, both for messages to its peers and for discovery
/// broadcasts.
/// </summary>
internal sealed class VotingEndpoint(int number, VotingMember member, ulong clusterId, SimulatedProcess process, VotingNetwork network)
    : IBroadcast
{
    private readonly PeerOptions _options = VotingPeers.CreateOptions(clusterId, member, process.Clock) with { Process = member.Id.Value };
    private readonly IPAddress _address = IPAddress.Parse(member.Host);
    private DatagramHandler? _receive;

    public int Number => number;

    public VotingMember Member => member;

    public SimulatedProcess Process => process;

    public SimulatedVotingPeers Peers { get; } = new(member.Id, network);

    /// <summary>The node's actors; null during startup.</summary>
    public VotingActors? Actors { get; set; }

    public MessageHeader HeaderFor(VotingEndpoint to) => _options.CreateHeader(to.Member.Id);

    /// <summary>Validates a message and routes it to the responsible actor, as the production code does.</summary>
    public void Receive(in MessageHeader header, PeerMessage message)
    {
        if (Actors is null) return;
        var isKnown = Peers.Contains(header.From);
        if (PeerMessageValidator.Validate(_options, header, isKnown) is { } rejection)
            throw new GuaranteeViolationException("MessagesAreAccepted", $"{member.Name} refuses a message: {rejection.Text}");
        if (!isKnown)
        {
            var contact = header.Contact!;
            var address = new PeerAddress(contact.Name, new HostAndPort(contact.Host, contact.Port).ToString());
            Peers.Connect(header.From, address);
            Actors.Election.Tell(new UnknownPeerConnected(header.From, address) { BirthMs = contact.BirthMs });
        }

        var actor = PeerRouting.ActorFor(message) == PeerRouting.Election ? Actors.Election : Actors.Node;
        actor.Tell(PeerRouting.ToActorMessage(header.From, message));
    }

    public void NotifyPeerLost(VotingMember peer)
    {
        if (Peers.Contains(peer.Id)) Actors?.Election.Tell(new PeerLost(peer.Id));
    }

    public void Receive(byte[] datagram, VotingEndpoint from) => _receive?.Invoke(datagram, from._address);

    public void Start(DatagramHandler receive) => _receive = receive;

    public void Send(ReadOnlyMemory<byte> datagram) => network.Broadcast(this, datagram.ToArray());

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
