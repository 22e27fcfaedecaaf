using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class LockBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Lease = "src/Client/ActorQuorum.Abstractions/Stores/RenewedLease.cs";
    private const string Lock = "src/Client/ActorQuorum.Abstractions/Locks/QuorumLock.cs";
    private const string Locks = "src/Client/ActorQuorum.Abstractions/Locks/LockAcquirer.cs";
    private const string Queue = "src/Client/ActorQuorum.Abstractions/Locks/LockQueueWatch.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("validity counted from the response", new Edit(Lease, "TryRenew(sentAt)", "TryRenew(_time.GetTimestamp())"))
            with { Faults = ["Delay", "Partition", "Pause"] },
        Bug("keep-alive without an answer extends the lock",
            new Edit(Lease, "{ pause = backoff.Next(); }", "{ pause = backoff.Next(); TryRenew(sentAt); }"))
            with { Faults = ["Partition"], Options = ["SilentCuts"] },
        Bug("lock taken when the predecessor leaves, although an earlier candidate holds it",
            new Edit(Queue, "_blockers.ExceptWith(departures.Keys);", "if (_blockers.Overlaps(departures.Keys)) _blockers.Clear();")),
        Bug("deadline not checked after a pause", new Edit(Lease, "|| GetTimeUntil(LostAfter) == TimeSpan.Zero", ""))
            with { Faults = ["Pause"] },
        Bug("token taken from the process's own counter", new Edit(Locks, "key, joined.Waiter.CreateRevision)", "key, _lastNumber)")),
        Bug("deleted key not noticed", new Edit(Lock, "session.MarkHeld(key, ReportLoss);", "")) with { Faults = ["ClockDrift"] },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) =>
        AssertDetected(All, bug).Guarantee.ShouldBeOneOf("AtMostOneHolder", "TokensOnlyRise", "Liveness");

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits) { Nodes = 3, Leases = true };
}
