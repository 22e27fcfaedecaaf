using System.Diagnostics;
using System.Globalization;
using ActorQuorum.TestKit;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures virtual seconds simulated per second on one core, with five nodes and all faults enabled.</summary>
internal static class SimulatorBenchmark
{
    private const int WarmUpSeeds = 5;
    private const int SeedsPerRound = 10;
    private const int Rounds = 5;

    public static void Run()
    {
        Measure(1, WarmUpSeeds);
        var rates = new List<double>();
        for (var round = 0; round < Rounds; round++) rates.Add(Measure((ulong)(1000 + (round * SeedsPerRound)), SeedsPerRound));
        rates.Sort();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"simulator: median {rates[Rounds / 2]:F0} virtual seconds per second on one core "
            + $"({rates[0]:F0} to {rates[^1]:F0}, {Rounds} rounds of {SeedsPerRound} seeds)"));
    }

    /// <summary>Measures CPU time rather than wall-clock time, because other programs share the machine.</summary>
    private static double Measure(ulong first, int seeds)
    {
        var before = Process.GetCurrentProcess().TotalProcessorTime;
        var simulated = TimeSpan.Zero;
        for (var seed = first; seed < first + (ulong)seeds; seed++)
            simulated += new SimulationRun(new() { Seed = seed }).Execute().VirtualTime;
        return simulated / (Process.GetCurrentProcess().TotalProcessorTime - before);
    }
}
