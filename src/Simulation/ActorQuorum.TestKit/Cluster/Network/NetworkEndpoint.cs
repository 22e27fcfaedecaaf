using ActorQuorum.Actors.Shared;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.TestKit.Cluster.Invariants;
using ActorQuorum.TestKit.Cluster.Invariants.Members;
using ActorQuorum.TestKit.Processes;
using Akka.Actor;

namespace ActorQuorum.TestKit.Cluster.Network;

/// <summary>
/// A running node's attachment to the <see cref="SimulatedNetwork"/>. It applies the production checks on incoming connections, and
/// delivers messages to the node's actors. <paramref name="cluster"/> identifies the cluster that the node really belongs to, regardless of
/// what its messages claim.
/// </summary>
internal sealed class NetworkEndpoint(
    long number, PeerOptions identity, ActorHost actors, Func<MemberId, bool> isPeer, SimulatedProcess process, InvariantSet cluster)
{
    private readonly Dictionary<NetworkEndpoint, bool> _admitted = [];

    public string Name => identity.Contact.Name;

    /// <summary>The cluster membership that the node announces to connecting peers, or null.</summary>
    public MembershipAnnouncement? Announcement => identity.GetAnnouncement();

    public long Number => number;

    public MemberId Id => identity.Self;

    public Func<MemberId, bool> IsPeer => isPeer;

    public SimulatedProcess Process => process;

    private InvariantSet Cluster => cluster;

    public MessageHeader HeaderTo(MemberId member) => identity.CreateHeader(member);

    /// <summary>
    /// The feature level (protocol version) that each member reported in its latest message. An entry is removed when the connection is
    /// lost.
    /// </summary>
    public Dictionary<MemberId, int> SupportedLevels { get; } = [];

    /// <summary>Sends a message to the actor that handles its type, as in production.</summary>
    public void Deliver(MemberId from, PeerMessage message)
    {
        var actor = PeerRouting.ActorFor(message) switch
        {
            PeerRouting.Election => actors.Election,
            PeerRouting.Snapshots => actors.Maintenance,
            _ => actors.Node,
        };
        actor.Tell(PeerRouting.ToActorMessage(from, message));
    }

    public void NotifyPeerLost(MemberId peer)
    {
        SupportedLevels.Remove(peer);
        actors.Node.Tell(new PeerLost(peer));
    }

    /// <summary>
    /// Records the sender's feature level, and returns whether the production <see cref="PeerMessageValidator"/> accepts the sender's
    /// software version.
    /// </summary>
    public bool AcceptsRelease(in MessageHeader header)
    {
        SupportedLevels[header.From] = header.SupportedLevel;
        return PeerMessageValidator.ValidateRelease(identity, header) is null;
    }

    /// <summary>
    /// Returns whether the real <see cref="PeerMessageValidator"/> accepts the sender's identity. The result is cached, because an identity
    /// is fixed for the life of a process. Membership can change at any time, so <see cref="IsPeer"/> checks it separately.
    /// </summary>
    public bool Admits(NetworkEndpoint caller)
    {
        if (_admitted.TryGetValue(caller, out var known)) return known;
        var isAdmitted = PeerMessageValidator.ValidateIdentity(identity, caller.HeaderTo(Id)) is null;
        if (isAdmitted && caller.Cluster != Cluster)
            throw new GuaranteeViolationException(
                nameof(ClustersStaySeparate), $"{Name} accepts {caller.Name}, although they belong to different clusters");
        return _admitted[caller] = isAdmitted;
    }
}
