using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Turns;

/// <summary>A follower's report on its own suitability as the next leader (dissertation §3.10).</summary>
/// <param name="Priority">The follower's priority.</param>
/// <param name="IsFit">Whether the follower could do a leader's work now.</param>
/// <param name="Reaches">The voters that answer the follower. It checks this only while its priority is above the leader's.</param>
internal sealed record Candidacy(int Priority, bool IsFit, ImmutableArray<MemberId> Reaches)
{
    /// <summary>The priority of a member that states none.</summary>
    public const int DefaultPriority = 1;

    public const int MaxPriority = 100;
}
