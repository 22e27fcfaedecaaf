using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Fuzz.Tests.Targets;

namespace ActorQuorum.Fuzz.Tests;

/// <summary>Short runs without coverage guidance. docs/internals/soak-tests.md describes the longer runs.</summary>
public sealed class FuzzTests
{
    private const int Inputs = 5_000;

    public static TheoryData<string> Decoders => [.. AllTargets.List.Select(target => target.Name)];

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [MemberData(nameof(Decoders))]
    public void Inputs_mutated_with_a_fixed_seed_are_decoded_or_rejected(string decoder, int seed = 1)
    {
        var run = new FuzzRun(AllTargets.List.Single(target => target.Name == decoder), seed);
        run.Execute(Inputs);
        run.Findings.ShouldBeEmpty();
        run.Accepted.ShouldBeGreaterThan(0, "the samples are valid");
    }
}
