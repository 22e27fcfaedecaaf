using ActorQuorum.Core.Raft;

namespace ActorQuorum.TestKit.Invariants;

/// <summary>The values of a core that invariants compare before and after a step.</summary>
internal readonly record struct CoreView(Role Role, long Term, long LastIndex, long Generation, long CommitIndex, long AppliedIndex)
{
    public static CoreView Of(RaftCore core) =>
        new(core.Role, core.Term, core.Log.LastIndex, core.Log.Generation, core.CommitIndex, core.AppliedIndex);
}
