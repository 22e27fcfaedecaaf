using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// The simulator must find all these bugs. If it misses one, the simulator needs to be improved.
/// Each area has its own class so that the areas run in parallel.
/// </summary>
public abstract class KnownBugs(ITestOutputHelper output)
{
    private const int MaxSeeds = 200;
    private const int Parts = 8;
    private const int MaxMessageLength = 400;

    /// <summary>With a number in ACTORQUORUM_BUG_PART, only some bugs of each area run. Consecutive numbers cover all.</summary>
    private protected static TheoryData<string> GetNames(ImmutableArray<Mutant> bugs)
    {
        var parts = int.TryParse(Environment.GetEnvironmentVariable("ACTORQUORUM_BUG_PART"), out var part) ? Parts : 1;
        return [.. bugs.Where((_, index) => (index - part) % Math.Min(parts, bugs.Length) == 0).Select(bug => bug.Name)];
    }

    private protected Finding AssertDetected(ImmutableArray<Mutant> bugs, string name)
    {
        var cluster = new MutatedCluster(bugs.Single(bug => bug.Name == name));
        var finding = cluster.FindBug(MaxSeeds);
        finding.ShouldNotBeNull($"{name}: {MaxSeeds} seeds missed this bug; no fault triggers it, or no invariant detects it");
        var message = finding.Message.Length <= MaxMessageLength ? finding.Message : finding.Message[..MaxMessageLength];
        output.WriteLine($"{name}: seed {finding.Seed}, {finding.Guarantee}\n{message}");
        return finding;
    }
}
