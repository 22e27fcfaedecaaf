using System.Collections.Immutable;
using ActorQuorum.Explorer.Searches;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs of the Raft core that the explorer's exhaustive searches in CI must find, whatever the seed of its random walks.</summary>
public sealed class ExplorerBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Core = "src/ActorQuorum.Core/Raft/RaftCore.";

    private static readonly ImmutableArray<(Mutant Bug, string Guarantee)> All =
    [
        (new("copy counts for commits and reads",
            new Edit(Core + "Leadership.cs", "IsProven(follower) && !IsCatchingUpOnCopy(follower);", "IsProven(follower);")),
            "LeaderCompleteness"),
        (new("sole voter's copy does not listen",
            new Edit(Core + "Timers.cs", "IsSoleVoterOnCopy && _now < _directory.Listen(_now)", "_now < TimeSpan.Zero")),
            "CopyListensFirst"),
        (new("sole voter's copy never stops",
            new Edit(Core + "Elections.cs", "if (IsCopy && IsSoleVoter) Branch = new(_log.LastIndex, _log.LastTerm, Term);", "")),
            "SplitBrainEnds"),
        (new("reads are not confirmed when the cluster shrinks", new Edit(Core + "Membership.cs", "ConfirmReads();", "")), "QuorumServes"),
        (new("non-voter never campaigns", new Edit(Core + "Membership.cs", "|| IsNeededAsCandidate)", ")")), "QuorumServes"),
        (new("copy in a joint configuration skips no revisions",
            new Edit(Core + "Copies.cs", "Membership.IsDenied(id", "Membership.IsQuorum(id")),
            "RollbackSkipsRevisions"),
    ];

    private readonly ITestOutputHelper _output = output;

    private static ImmutableArray<Mutant> Bugs => [.. All.Select(known => known.Bug)];

    public static TheoryData<string> Names => GetNames(Bugs);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_explorer_finds_the_bug(string name)
    {
        var (bug, guarantee) = All.Single(known => known.Bug.Name == name);
        var build = MutantBuild.For(bug);
        var suites = build.Context.LoadFromAssemblyName(typeof(Suites).Assembly.GetName()).GetType(typeof(Suites).FullName!)!;
        ActiveBug.Number = build.Number;
        try
        {
            var report = suites.GetMethod(nameof(Suites.FindCounterexample))!.CreateDelegate<Func<string?>>()();
            _output.WriteLine(report.ShouldNotBeNull("the searches missed this bug"));
            report.ShouldStartWith(guarantee);
        }
        finally
        {
            ActiveBug.Number = 0;
        }
    }
}
