using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class UpgradeBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Rollout = "src/ActorQuorum/BackgroundTasks/Upgrades/FeatureLevelRollout.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("level raised without a member that cannot be reached",
            new Edit(Rollout, "supported ?? 0", "supported ?? level")),
        Bug("level raised without an older member",
            new Edit(Rollout, "supported ?? 0", "supported is null ? 0 : level")),
        Bug("new command logged before the level has risen",
            new Edit(Rollout, "return needed <= Level", "return needed <= commands.SupportedLevel")),
        Bug("level lost when a snapshot is restored",
            new Edit("src/ActorQuorum/StateMachine/StoreState.cs", "_level = restored.Level;", "")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) =>
        new(name, edits) { Nodes = 3, Upgrades = true, Snapshots = true, Seconds = 15 };
}
