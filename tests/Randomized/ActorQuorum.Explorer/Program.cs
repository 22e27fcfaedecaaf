using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Explorer.Searches;
using Trace = ActorQuorum.Explorer.Searches.Trace;

switch (args)
{
    case ["short", var seed]: return Run(Suites.GetShort(ParseNumber(seed)));
    case ["long", var seed]: return Run(Suites.GetLong(ParseNumber(seed)));
    case ["walks", var seed, var count]: return Run([new RandomWalks(ParseNumber(seed), (int)ParseNumber(count))]);
    case ["search", var start, var bounds]: return Run([new ExhaustiveSearch(start, bounds)]);
    case ["replay", var trace]: return Replay(Trace.Parse(trace));
    default:
        Console.Error.WriteLine(
            """
            Usage: short SEED            the searches of CI
                   long SEED             the searches of `build.ps1 prove`
                   walks SEED COUNT      random walks
                   search TRACE BOUNDS   one exhaustive search, such as: search "3+0: wait 9" "timeout 1; crash 1"
                   replay TRACE          prints the state after each step
            """);
        return 2;
}

static ulong ParseNumber(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);

static int Run(IReadOnlyList<ISearch> searches)
{
    var results = new SearchResult?[searches.Count];
    var queue = Partitioner.Create(0, searches.Count, rangeSize: 1);
    Parallel.ForEach(queue, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, (range, loop) =>
    {
        var clock = Stopwatch.StartNew();
        var search = searches[range.Item1];
        var result = results[range.Item1] = search.Run();
        if (result.Counterexample is not null) loop.Stop();
        var verdict = result.Counterexample is { } found ? $"FAILED\n{found.Shrink()}" : "passed";
        Console.WriteLine($"{search}: {result.States} states, {result.LivenessRuns} runs, {clock.Elapsed.TotalSeconds:0} s, {verdict}");
    });
    var exhaustive = results.Where((_, at) => searches[at] is ExhaustiveSearch).Sum(result => result?.States);
    var passed = results.Count(result => result is { Counterexample: null });
    Console.WriteLine(
        $"{passed} of {searches.Count} searches passed, with {exhaustive} distinct states of exhaustive searches "
        + $"and {results.Sum(result => result?.States) - exhaustive} random steps");
    return passed == searches.Count ? 0 : 1;
}

static int Replay(Trace trace)
{
    try
    {
        trace.Replay((step, world) =>
        {
            var events = world.Events.Select((next, at) => $"[{at}] {next}");
            Console.WriteLine($"{step}\n  {string.Join("\n  ", world.Nodes)}\n  under way: {string.Join(", ", events)}");
        });
        return 0;
    }
    catch (Exception error)
    {
        Console.WriteLine(new Counterexample(trace, error));
        return 1;
    }
}
