using System.Diagnostics;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Runs seeds one after another, and prints their results (docs/internals/soak-tests.md, "Pressure").</summary>
internal sealed class PressureProof(string directory, string program)
{
    private const int LogLines = 12;
    private const int LineChars = 400;

    private readonly Latencies _gets = new();
    private readonly Latencies _deletes = new();
    private readonly SortedSet<ulong> _failed = [];

    /// <summary>Starts seeds until either limit is reached. Returns 0 if all pass, 1 after a violation, and 2 if the setup fails.</summary>
    public async Task<int> RunAsync(ulong firstSeed, int maxSeeds, TimeSpan maxTime)
    {
        var clock = Stopwatch.StartNew();
        var count = 0;
        try
        {
            SmallDisk.Run("ip", "link", "set", "lo", "up");
            for (; count < maxSeeds && clock.Elapsed < maxTime; count++)
            {
                await RunSeedAsync(firstSeed + (ulong)count);
                await RunSickSeedAsync(firstSeed + (ulong)count);
            }
        }
        catch (SetupException e)
        {
            await Console.Error.WriteLineAsync($"This machine cannot run the proof, which must mount a tmpfs for each node: {e.Message}");
            return 2;
        }

        Console.WriteLine($"seeds: {count - _failed.Count} of {count} passed from seed {firstSeed}");
        if (_failed.Count > 0) Console.WriteLine($"failed: {string.Join(' ', _failed)}");
        Console.WriteLine($"gets: {_gets}");
        Console.WriteLine($"deletes: {_deletes}");
        return _failed.Count == 0 ? 0 : 1;
    }

    private static string Shorten(string line) => line.Length <= LineChars ? line : line[..LineChars] + "...";

    private async Task RunSickSeedAsync(ulong seed)
    {
        var home = Path.Combine(directory, $"sick-{seed}");
        using var run = new SickSeedRun(seed, home);
        await run.RunAsync(program);
        Console.WriteLine($"  {(run.Violations.Count == 0 ? "passed" : "FAILED")}: {run.Summary}");
        if (run.Violations.Count > 0) _failed.Add(seed);
        foreach (var violation in run.Violations) Console.WriteLine($"  broken rule: {Shorten(violation)}. The logs are in {home}");
    }

    private async Task RunSeedAsync(ulong seed)
    {
        var plan = new PressurePlan(seed);
        var home = Path.Combine(directory, $"seed-{seed}");
        Console.WriteLine($"seed {seed}: {plan}");
        using var run = new SeedRun(plan, home);
        await run.RunAsync(program);
        _gets.Add(run.Bystander.Gets);
        _deletes.Add(run.Bystander.Deletes);
        var violations = run.Violations;
        Console.WriteLine($"  {(violations.Count == 0 ? "passed" : "FAILED")}: {run.Summary}");
        if (violations.Count == 0) return;

        _failed.Add(seed);
        foreach (var violation in violations) Console.WriteLine($"  broken rule: {Shorten(violation)}");
        foreach (var node in run.Cluster.Nodes)
        {
            Console.WriteLine($"  the end of {Path.Combine(home, node.Name)}.log:");
            foreach (var line in node.Log.TakeLast(LogLines)) Console.WriteLine($"    {Shorten(line)}");
        }

        Console.WriteLine($"  replay: ./build.ps1 prove pressure seed={seed} seeds=1 aq={program}");
    }
}
