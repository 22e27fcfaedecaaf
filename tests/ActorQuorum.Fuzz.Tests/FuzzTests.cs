using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Fuzz.Tests.Targets;
using Xunit.Abstractions;

namespace ActorQuorum.Fuzz.Tests;

/// <summary>Short runs without coverage guidance. docs/internals/proof.md has the results of longer runs.</summary>
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int Inputs = 10_000;

    public static TheoryData<string> Decoders => [.. AllTargets.List.Select(target => target.Name)];

    [Theory]
    [MemberData(nameof(Decoders))]
    public void Inputs_mutated_with_a_fixed_seed_are_decoded_or_rejected(string decoder) => Run(decoder, seed: 1);

    [Theory]
    [MemberData(nameof(Decoders))]
    public void Inputs_mutated_with_a_random_seed_are_decoded_or_rejected(string decoder) => Run(decoder, Random.Shared.Next());

    private void Run(string decoder, int seed)
    {
        output.WriteLine($"seed {seed}");
        var run = new FuzzRun(AllTargets.List.Single(target => target.Name == decoder), seed);
        run.Execute(Inputs);
        run.Findings.ShouldBeEmpty($"seed {seed}");
        run.Accepted.ShouldBeGreaterThan(0, "the samples are valid");
    }
}
