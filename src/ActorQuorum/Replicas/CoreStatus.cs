using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Replicas;

/// <summary>
/// An immutable copy of the Raft core's state. The ElectionActor, which owns the core, publishes it in <see cref="ReplicaView.Core"/> for
/// other actors and threads.
/// </summary>
internal sealed record CoreStatus(Role Role, long Term, MemberId Leader, long LastIndex, long CommitIndex, bool CanVote)
{
    public static CoreStatus Initial { get; } = new(Role.Follower, 0, MemberId.None, 0, 0, CanVote: false);

    /// <summary>This member's storage fault, such as a hung disk, if it has one.</summary>
    public MemberHealthIssue HealthIssue { get; init; }

    /// <summary>
    /// Whether a read that this follower forwards can also count as its confirmation of the leader, toward that read's ReadIndex quorum.
    /// </summary>
    public bool CanWitness { get; init; }

    public long LastTerm { get; init; }

    /// <inheritdoc cref="RaftCore.ProvenFounding"/>
    /// <summary>A hash of the cluster's initial members, which identifies its bootstrap. Zero until this member can vote.</summary>
    public ulong BootstrapId { get; init; }

    /// <summary>
    /// Returns a copy of the core's current state. If nothing has changed, which is true of about half of the calls, it returns this
    /// instance to save an allocation.
    /// </summary>
    public CoreStatus Update(RaftCore core) =>
        LastIndex == core.Log.LastIndex && CommitIndex == core.CommitIndex && LastTerm == core.Log.LastTerm
        && Role == core.Role && Term == core.Term && Leader == core.Leader
        && CanVote == core.CanVote && CanWitness == core.CanWitness && HealthIssue == core.HealthIssue
            ? this
            : From(core);

    public static CoreStatus From(RaftCore core) =>
        new(core.Role, core.Term, core.Leader, core.Log.LastIndex, core.CommitIndex, core.CanVote)
        {
            HealthIssue = core.HealthIssue, LastTerm = core.Log.LastTerm, CanWitness = core.CanWitness, BootstrapId = core.ProvenFounding,
        };
}
