using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Messages;

/// <summary>
/// A follower's report on its own suitability as the next leader. It travels in heartbeat replies, and the leader uses it to choose the
/// target of a leadership transfer (dissertation §3.10).
/// </summary>
/// <param name="Priority">The follower's priority.</param>
/// <param name="IsFit">Whether the follower is healthy enough to lead.</param>
/// <param name="Reaches">The voters that the follower can reach. It probes them only while its priority is above the leader's.</param>
internal sealed record Candidacy(int Priority, bool IsFit, ImmutableArray<MemberId> Reaches)
{
    /// <summary>The priority of a member that reports none.</summary>
    public const int DefaultPriority = 1;

    public const int MaxPriority = 100;
}
