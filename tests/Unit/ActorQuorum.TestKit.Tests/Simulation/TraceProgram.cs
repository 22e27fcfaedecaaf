using System.Globalization;

namespace ActorQuorum.TestKit.Tests.Simulation;

/// <summary>Prints the trace hash of a seed, for a test that compares two processes.</summary>
internal static class TraceProgram
{
    public static void Main(string[] arguments) =>
        Console.WriteLine(ComputeTraceHash(ulong.Parse(arguments[0], CultureInfo.InvariantCulture)));

    /// <summary>Runs a seed with all faults and changes.</summary>
    public static ulong ComputeTraceHash(ulong seed) =>
        new SimulationRun(new() { Seed = seed, Duration = TimeSpan.FromSeconds(6), Compacts = true, Snapshots = true, Changes = true })
            .Execute().TraceHash;
}
