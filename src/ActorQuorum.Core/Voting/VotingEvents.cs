using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>
/// An event that the broadcast election (<see cref="VotingCore"/>) reports for logging. All event types are declared in this file. Node
/// counts include this node.
/// </summary>
internal abstract record VotingEvent;

/// <summary>There is a new master, which may be this node. Logged as "C set A as new master".</summary>
internal sealed record MasterSet(VotingMember Master, VotingEpoch Epoch) : VotingEvent;

/// <summary>A member replied for the first time. Logged as "A added B to connected by handshake, 2 nodes connected now".</summary>
internal sealed record MemberAdded(VotingMember Member, int Connected) : VotingEvent;

/// <summary>A node that was lost or had said goodbye is back.</summary>
internal sealed record MemberReturned(VotingMember Member, int Connected) : VotingEvent;

/// <summary>A member went silent. Logged as "A lost connection from B".</summary>
internal sealed record MemberLost(VotingMember Member, TimeSpan Silence, int Live, int Lost) : VotingEvent;

/// <summary>A member said goodbye. Logged as "B left gracefully".</summary>
internal sealed record MemberDispatched(VotingMember Member) : VotingEvent;

/// <summary>This follower has received a new roster (member list) with no change in progress. Logged as "B counts 3 members".</summary>
internal sealed record RosterSettled(int Members) : VotingEvent;

/// <summary>A member joined another formation, which is a separate group of nodes with its own master.</summary>
internal sealed record MemberLeft(VotingMember Member, FormationId Formation) : VotingEvent;

/// <summary>A node was not allowed to join. In a name conflict, <paramref name="Holder"/> is the node that keeps the name.</summary>
internal sealed record MemberRefused(VotingMember Member, RejectionReason Why, VotingMember? Holder) : VotingEvent;

/// <summary>This node joins the older of two formations that have met.</summary>
internal sealed record FormationJoined(FormationId From, FormationId To, VotingMember Master) : VotingEvent;

/// <summary>This node has no majority, and is waiting for one instead of stopping.</summary>
internal sealed record MajorityAwaited(string Cause) : VotingEvent;
