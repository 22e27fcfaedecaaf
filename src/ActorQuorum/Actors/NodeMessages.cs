using System.Collections.Immutable;
using ActorQuorum.Actors.Requests;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Actors.Surveys;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.KeyValues.Leases;
using ActorQuorum.Remoting;

namespace ActorQuorum.Actors;

/// <summary>
/// The messages of the NodeActor. It also handles <see cref="FromPeer"/>, <see cref="PeerLost"/> and <see cref="UnknownPeerConnected"/>.
/// </summary>
internal abstract record NodeMessage;

internal sealed record NodeTick : NodeMessage
{
    public static NodeTick Instance { get; } = new();
}

internal sealed record ClientRequest(Request Request) : NodeMessage;

internal sealed record RequestCancelled(Request Request) : NodeMessage;

internal sealed record ElectionTurn(
    ImmutableArray<Accepted> Accepted, ImmutableArray<Refused> Refused, ImmutableArray<ReadReady> Reads,
    ImmutableArray<RoleChange> RoleChanges, CoreStatus Status) : NodeMessage
{
    /// <summary>Null if the turn had no membership effects.</summary>
    public MembershipTurn? Membership { get; init; }
}

internal sealed record MembershipTurn(
    ImmutableArray<ChangeDone> Done, ImmutableArray<ChangeRefused> Refused, ConfigurationInUse? Configuration);

internal sealed record MemberAnswered(MemberId From) : NodeMessage;

internal sealed record DiskCondition(DiskSpace Space) : NodeMessage;

internal sealed record CommandsApplied(ImmutableArray<AppliedCommand> Commands) : NodeMessage;

/// <summary>
/// The StorageActor has more entries to apply. It resumes once the NodeActor has sent the current results, so that results do not pile
/// up in memory.
/// </summary>
internal sealed record ApplyPaused : NodeMessage
{
    public static ApplyPaused Instance { get; } = new();
}

/// <summary>An applied command, or the entry that replaced it. The result is null if the entry is not a command.</summary>
internal readonly record struct AppliedCommand(long Index, long Term, CommandResult? Result);

/// <summary>The state machine's state at the requested index or later.</summary>
internal sealed record ViewReady(ImmutableArray<long> RequestIds, IStateView View) : NodeMessage;

/// <summary>A leader's snapshot replaced the state and the log entries that it covers.</summary>
internal sealed record StateInstalled(SnapshotMetadata Metadata) : NodeMessage;

/// <summary>Leases were granted or removed. Sent before the results of the commands that caused the change.</summary>
internal sealed record LeasesChanged(LeaseChanges Changes) : NodeMessage;

/// <summary>This node's state was hashed.</summary>
/// <param name="Requester">The leader that requested the hash.</param>
/// <param name="Number">The number of the check.</param>
/// <param name="Hash">The hash. Null if the requested revision is not available.</param>
internal sealed record StateHashed(MemberId Requester, long Number, ulong? Hash) : NodeMessage;

/// <summary>An operator asks this node to hand over leadership.</summary>
/// <param name="Successor">The next leader. None means the follower with the most entries.</param>
internal sealed record HandOverLeadership(MemberId Successor) : NodeMessage;

/// <summary>Asks all members for their status.</summary>
/// <param name="Answer">Called by the NodeActor with the result. Never called if the node stops first.</param>
internal sealed record SurveyMembers(Action<ClusterSurvey> Answer) : NodeMessage;

/// <summary>Makes the node reject new requests and fail the pending ones.</summary>
internal sealed record StopNode(Action Stopped, ShutdownReason Reason) : NodeMessage;
