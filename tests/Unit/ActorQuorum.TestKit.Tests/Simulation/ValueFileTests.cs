using ActorQuorum.TestKit.Faults;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class ValueFileTests
{
    // The first seeds are known to reach the rare paths. If a change makes them useless, the others are tried.
    private static readonly int[] s_seeds = [5, 11, 12, 14, 17, 35, .. Enumerable.Range(1, 100)];

    [Fact]
    [Trait("Length", "long")]
    public void A_range_of_seeds_reaches_each_path_of_the_values_on_disk()
    {
        var counts = new ValueCounts();
        foreach (var seed in s_seeds.Distinct().TakeWhile(_ => FindMissed(counts).Any()))
        {
            Counters.Add(counts, new SimulationRun(new()
            {
                Seed = (ulong)seed, Nodes = 3, Duration = TimeSpan.FromSeconds(10), ValueFiles = true, Compacts = true,
                Snapshots = true,

                // Other faults mostly keep the damage from blocking a write.
                Faults = seed % 2 == 0 ? [FaultKind.DamageValues] :
                [
                    FaultKind.DamageValues, FaultKind.InterruptedReclaim, FaultKind.PowerLoss, FaultKind.FlushFailure, FaultKind.FullDisk,
                ],
            }).Execute().Coverage.Values);
        }

        FindMissed(counts).ShouldBeEmpty();
    }

    [Fact]
    public void About_a_third_of_the_seeds_have_value_files() =>
        Enumerable.Range(1, 300).Count(seed => RandomSettings.UsesValueFiles((ulong)seed)).ShouldBeInRange(75, 125);

    private static IEnumerable<string> FindMissed(ValueCounts counts) =>
        typeof(ValueCounts).GetProperties().Where(count => count.GetValue(counts) is 0L).Select(count => count.Name);
}
