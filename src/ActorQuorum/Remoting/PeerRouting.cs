using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Remoting;

/// <summary>Determines which of the receiving node's three remotely addressable actors handles a peer message.</summary>
internal static class PeerRouting
{
    public const string Election = "election";
    public const string Snapshots = "snapshots";
    public const string Node = "node";

    public static IReadOnlyList<string> Receivers { get; } = [Election, Snapshots, Node];

    /// <summary>Returns the name of the actor below /user that handles a message.</summary>
    public static string ActorFor(PeerMessage message) => message switch
    {
        Consensus or Ballot => Election,
        SnapshotMessage or ValueMessage => Snapshots,
        _ => Node,
    };

    /// <summary>Whether a path belongs to an actor that handles messages from peers.</summary>
    public static bool IsReceiver(ActorPath path) => path.Elements is ["user", Election or Snapshots or Node];

    /// <summary>Wraps a received message in the type that its actor expects.</summary>
    public static object ToActorMessage(MemberId from, PeerMessage message, int sizeBytes = 0) => message is Consensus(var raft)
        ? new ReceivedFromWire(raft) { SizeBytes = sizeBytes }
        : new FromPeer(from, message) { SizeBytes = sizeBytes };

    /// <summary>
    /// Whether a message must contain its sender's name and address, because the receiver may not know the sender. Such messages are:
    /// <list type="bullet">
    /// <item>a <c>Ballot</c>, which belongs to the broadcast election (<c>aq vote</c>), where any node may take part;</item>
    /// <item>a <c>Greeting</c>, which opens a connection;</item>
    /// <item>a leader's regular heartbeat (not one that only announces a commit), a vote request, and the <c>Introduction</c> that a new
    /// member sends.</item>
    /// </list>
    /// All other messages omit both, to save space.
    /// </summary>
    public static bool IncludesContact(PeerMessage message) =>
        message is Ballot or Greeting
            or Consensus { Message: Heartbeat { Round: not Heartbeat.CommitNotice } or RequestVote or Introduction };

    private sealed record ReceivedFromWire(RaftMessage Message) : Received(Message), IFromWire
    {
        public int SizeBytes { get; init; }
    }
}
