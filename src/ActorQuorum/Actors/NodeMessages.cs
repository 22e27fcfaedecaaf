using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.NodeState;
using ActorQuorum.Requests;

namespace ActorQuorum.Actors;

/// <summary>Sent once per heartbeat interval.</summary>
internal sealed record NodeTick
{
    public static NodeTick Instance { get; } = new();
}

internal sealed record RequestCancelled(Request Request);

/// <summary>The effects of a turn of the core that concern requests or duties. A turn that only commits entries has none.</summary>
internal sealed record ElectionTurn(
    ImmutableArray<Refused> Refused, ImmutableArray<ReadReady> Reads, ImmutableArray<RoleChange> RoleChanges, CoreStatus Status)
{
    /// <summary>Null if the turn had no membership effects.</summary>
    public MembershipTurn? Membership { get; init; }
}

internal sealed record MembershipTurn(
    ImmutableArray<ChangeDone> Done, ImmutableArray<ChangeRefused> Refused, ConfigurationInUse? Configuration);

/// <summary>Makes the node reject new requests and fail the pending ones.</summary>
internal sealed record StopNode(Action Stopped, ShutdownReason Reason);
