using ActorQuorum.Core.Raft;

namespace ActorQuorum.TestKit.Invariants;

/// <summary>
/// A copy of the key values of a node's <see cref="RaftCore"/>, which the simulator's invariants compare before and after each step.
/// <c>Generation</c> increases whenever the log is truncated.
/// </summary>
internal readonly record struct CoreView(Role Role, long Term, long LastIndex, long Generation, long CommitIndex, long AppliedIndex)
{
    public static CoreView Of(RaftCore core) =>
        new(core.Role, core.Term, core.Log.LastIndex, core.Log.Generation, core.CommitIndex, core.AppliedIndex);

    public bool IsLeaderIn(long term) => Role == Role.Leader && Term == term;
}
