using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class LeaseBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/BackgroundTasks/Leases/LeaseManager.cs";
    private const string Requests = "src/ActorQuorum/Actors/Routing/RequestRouter.cs";
    private const string Clock = "src/ActorQuorum/StateMachine/Leases/LeaseClock.cs";
    private const string Store = "src/ActorQuorum/StateMachine/LeaseCommands.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("new leader keeps the old deadlines", new Edit(Node, "_leases.Restart(context.Now);", "")),
        Bug("keep-alive answered before the leadership is confirmed",
            new Edit(Requests,
                "request.Stage = RequestStage.InCore;",
                "request.Stage = RequestStage.InCore; if (request.Kind == RequestKind.Lease) { _responder.Respond(request); return; }"))
            with { Faults = ["Partition", "Pause"] },
        Bug("lease renewed after its expiry was proposed",
            new Edit(Clock, "return lease.IsExpiring ? LeaseState.Expiring : LeaseState.Alive;", "return LeaseState.Alive;")),
        Bug("keep-alive answered while the log gives the lease less time",
            new Edit(Clock, "? LeaseState.Recorded : LeaseState.Alive;", "? LeaseState.Alive : LeaseState.Alive;"))
            with { Faults = ["HandOver"] },
        Bug("keep-alive answered while a revoke waits to be applied", new Edit(Node, "&& !_pendingRevokeCounts.ContainsKey(id)", ""))
            with { Faults = ["StalledActor", "SlowDisk"] },
        Bug("leader does not track leases restored from a snapshot",
            new Edit(Store, "changes = _wasStateReplaced", "changes = _changes is null"))
            with { Snapshots = true, Faults = ["Crash"] },
        Bug("keys not deleted when their lease expires",
            new Edit(Store,
                "return Delete(expired);",
                "SetLeases(remaining); return state.Succeed();")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Leases = true };
}
