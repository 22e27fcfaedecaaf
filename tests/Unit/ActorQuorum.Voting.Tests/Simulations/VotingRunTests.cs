using System.Text.Json;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

public sealed class VotingRunTests
{
    [Fact]
    [Trait("Row", "QC-14")]
    [Trait("Length", "long")]
    public void All_guarantees_hold_under_all_faults_and_each_effect_is_reached()
    {
        var counts = new VotingCoverage();
        for (var seed = 1UL; seed <= 18 || (seed <= 100 && !HasReachedAll(counts)); seed++)
        {
            var run = new VotingSimulationRun(new() { Seed = seed, Nodes = 1 + (int)(seed % 6), Duration = TimeSpan.FromSeconds(20) });
            try
            {
                counts.Add(run.Execute().Coverage);
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                throw new ShouldAssertException(
                    $"seed {seed}: {error.Message}\n{string.Join('\n', run.LastEvents)}{run.Describe()}", error);
            }
        }

        HasReachedAll(counts).ShouldBeTrue(JsonSerializer.Serialize(counts));
    }

    private static bool HasReachedAll(VotingCoverage counts) =>
        counts is { Masterships: > 50, StepDowns: > 20, LeasesLost: > 0, FormationSwitches: > 0, Dispatches: > 0, MinorityStops: > 0 }
            and { NamesRefused: > 0 };
}
