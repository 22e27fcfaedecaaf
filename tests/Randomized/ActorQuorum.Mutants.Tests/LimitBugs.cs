using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs in the accounts of the disk and of file descriptors.</summary>
public sealed class LimitBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("value files stay open after a read",
            new Edit(Node + "Storage/Values/FileHandleCache.cs", "_entries.Count > maxCount", "_entries.Count > 1000 + maxCount")),
        Bug("transfer kept until its values are copied",
            new Edit(Node + "Storage/Snapshots/TransferFile.cs", "if (offset > 0) DeleteUpTo", "if (offset > Length) DeleteUpTo")),
        Bug("outdated values keep a snapshot from fitting",
            new Edit(Node + "Actors/Snapshots/TransferSpaceReclaimer.cs", "!incoming.MayDiscard ||", "incoming.MayDiscard ||")),
        Bug("limit of a member forgotten while it is down",
            new Edit(Node + "BackgroundTasks/Alarms/DiskLimits.cs", "? report.HighestBytes :", "? (long?)null :")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, Edit edit) => new(name, edit) { FillsStore = true };
}
