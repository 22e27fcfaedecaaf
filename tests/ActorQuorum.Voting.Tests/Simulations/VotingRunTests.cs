using System.Globalization;
using ActorQuorum.TestKit.Voting;

namespace ActorQuorum.Voting.Tests.Simulations;

public sealed class VotingRunTests
{
    [Fact]
    [Trait("Row", "QC-14")]
    public void All_guarantees_hold_under_all_faults_for_fifty_seeds()
    {
        var coverage = new VotingCoverage();
        var failures = new List<string>();
        var (first, count) = Range();
        for (var seed = first; seed < first + count; seed++)
        {
            var run = new VotingSimulationRun(new() { Seed = seed, Nodes = 1 + (int)(seed % 6), Duration = TimeSpan.FromSeconds(20) });
            try
            {
                coverage.Add(run.Execute().Coverage);
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                var details = failures.Count == 0 ? string.Join('\n', run.LastEvents) + run.Describe() : "";
                failures.Add($"seed {seed}: {error.Message}\n{details}");
            }
        }

        failures.ShouldBeEmpty(string.Join('\n', failures));
        coverage.Masterships.ShouldBeGreaterThan(50);
        coverage.StepDowns.ShouldBeGreaterThan(20);
        coverage.LeasesLost.ShouldBeGreaterThan(0);
        coverage.FormationSwitches.ShouldBeGreaterThan(0);
        coverage.Dispatches.ShouldBeGreaterThan(0);
        coverage.MinorityStops.ShouldBeGreaterThan(0);
        coverage.NamesRefused.ShouldBeGreaterThan(0);
    }

    private static (ulong First, ulong Count) Range() =>
        Environment.GetEnvironmentVariable("VOTING_SEEDS")?.Split('+') is [var from, var count]
            ? (ulong.Parse(from, CultureInfo.InvariantCulture), ulong.Parse(count, CultureInfo.InvariantCulture))
            : (1, 50);
}
