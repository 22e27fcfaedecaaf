using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that apply a write twice, or deny that it was applied.</summary>
public sealed class RetryBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Pending = "src/ActorQuorum/Requests/PendingRequests.cs";
    private const string Sessions = "src/ActorQuorum/StateMachine/Deduplication/WriteSessions.cs";
    private const string Restore = "src/ActorQuorum/StateMachine/KeyValueRestore.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new Mutant("retry gets a new number",
            new Edit(Pending, "if (request.CanRetry) Defer(request);",
                "if (request.CanRetry) { request.SequencedPayload = default; Defer(request); }"))
            with { Nodes = 3, Faults = ["Crash", "Partition", "Loss"] },
        new Mutant("abandoned attempt reported as having no effect",
            new Edit(Pending, "request.MayBeApplied = !request.IsQuery;", ""))
            with { Nodes = 3, Faults = ["Crash", "Partition", "Delay"] },
        new Mutant("batch that may be applied is sent again as single puts",
            new Edit(Pending, "{ ReplyTo: BatchReply batch, MayBeApplied: false }", "{ ReplyTo: BatchReply batch }"))
            with { Nodes = 3, Options = ["Bursts"], Faults = ["Crash", "Partition", "Loss"] },
        new Mutant("puts of a batch get each other's results",
            new Edit("src/ActorQuorum/Requests/BatchReply.cs", "Respond(results[i])", "Respond(results[^(i + 1)])"))
            with { Nodes = 3, Seconds = 5, Options = ["Bursts"], Faults = ["Delay"] },
        new Mutant("write below the floor applied again", new Edit(Sessions, "&& write.Number >= session.Floor", ""))
            with { Nodes = 3, Seconds = 15, Faults = ["Duplication"] },
        new Mutant("write of an expired session applied again", new Edit(Sessions, ": write.Since >= _evictedUpTo", ": true"))
            with { Nodes = 3, Seconds = 60, OperationsPerSecond = 1, Faults = ["Duplication"] },
        new Mutant("snapshot loses the write sessions", new Edit(Restore, "Writes = writes,", "Writes = writes = new(),"))
            with { Nodes = 3, Snapshots = true, Faults = ["Crash"] },
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
