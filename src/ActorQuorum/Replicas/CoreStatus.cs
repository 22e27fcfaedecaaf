using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Turns;

namespace ActorQuorum.Replicas;

/// <summary>An immutable copy of the Raft core's state, published for the rest of the node.</summary>
internal sealed record CoreStatus(Role Role, long Term, MemberId Leader, long LastIndex, long CommitIndex, bool CanVote)
{
    public static CoreStatus Initial { get; } = new(Role.Follower, 0, MemberId.None, 0, 0, CanVote: false);

    public MemberTrouble Trouble { get; init; }

    public bool CanWitness { get; init; }

    public long LastTerm { get; init; }

    /// <inheritdoc cref="RaftCore.ProvenFounding"/>
    public ulong Founding { get; init; }

    /// <summary>Returns this status if it is still right. Half of the turns change nothing in it.</summary>
    public CoreStatus Update(RaftCore core) =>
        LastIndex == core.Log.LastIndex && CommitIndex == core.CommitIndex && LastTerm == core.Log.LastTerm
        && Role == core.Role && Term == core.Term && Leader == core.Leader
        && CanVote == core.CanVote && CanWitness == core.CanWitness && Trouble == core.Trouble
            ? this
            : From(core);

    public static CoreStatus From(RaftCore core) =>
        new(core.Role, core.Term, core.Leader, core.Log.LastIndex, core.CommitIndex, core.CanVote)
        {
            Trouble = core.Trouble, LastTerm = core.Log.LastTerm, CanWitness = core.CanWitness, Founding = core.ProvenFounding,
        };
}
