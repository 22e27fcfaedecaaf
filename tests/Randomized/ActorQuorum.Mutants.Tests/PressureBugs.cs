using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that the runs under pressure must find.</summary>
public sealed class PressureBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Node = "src/ActorQuorum/";
    private const string Runs = Node + "StateMachine/Lsm/SortedRuns/";

    private static readonly ImmutableArray<Mutant> All =
    [
        Bug("watch from the past skips a revision between two reads",
            new Edit(Node + "StateMachine/Watches/Watch.cs", "latest = revision; break;", "latest = revision + 1; break;")),
        Bug("merge step cuts its inputs after the next key",
            new Edit(Runs + "SortedRunWriter.cs", "KeyRange.Separate(_last.Key, next.Key).ToArray()", "KeyRange.After(next.Key)")),
        Bug("list of layers forgets a removal",
            new Edit(Runs + "LayerSerializer.cs", "var layer in layers.All", "var layer in layers.All.OfType<SortedRun>().Cast<ILayer>()")),
        Bug("removal also hides later puts", new Edit(Runs + "LayerStack.cs", "var at = layer - 1;", "var at = All.Length - 1;")),
        Bug("locks wait in the lane of the writers",
            new Edit(Node + "BackgroundTasks/Admission/WriteClass.cs", "return WriteClass.Lock;", "return WriteClass.Write;")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);

    private static Mutant Bug(string name, params ImmutableArray<Edit> edits) => new(name, edits) { UnderPressure = true };
}
