using ActorQuorum.Explorer.Searches;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>Traces with which the explorer has found a fault. Each replay ends with the liveness checks.</summary>
[Trait("Row", "CO-8")]
[Trait("Kind", "gate")]
public sealed class TraceReplayTests
{
    [Theory]
    // A deposed leader commits with a restored member.
    [InlineData("1+2: wait 9; add 1 23; wait 4; timeout 2; run 10; restore 3 1")]
    // A member that is restored from its time as the sole voter elects itself, and never stops.
    [InlineData("1+2: wait 9; add 1 23; wait 4; restore 1 5; timeout 1")]
    // It does so although the other voter can reach it.
    [InlineData("1+1: wait 9; add 1 2; wait 1; wait 1; restore 1 4; timeout 2")]
    // A read waits for a member that is being removed.
    [InlineData("2+0: wait 9; remove 1 2; read 1")]
    // A removed member has the newest log, and denies the vote that the remaining voter needs.
    [InlineData("3+1: timeout 3; wait 8; remove 1 23; run 8; crash 1")]
    // A leader that has shrunk the cluster to itself is restored, and the next leader skips no revisions.
    [InlineData("2+0: wait 9; remove 1 2; run 4; delay; run; restore 1 1")]
    public void The_trace_breaks_no_guarantee(string trace) => Should.NotThrow(() => Trace.Parse(trace).Replay());
}
