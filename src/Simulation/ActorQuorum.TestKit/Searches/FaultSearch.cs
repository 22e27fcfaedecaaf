using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Timelines;

namespace ActorQuorum.TestKit.Searches;

/// <summary>
/// Tests your application against a simulated cluster with randomized fault injection. Your code runs as <i>programs</i> (simulated
/// processes), and faults are aimed at the places where it calls the cluster. A failure is shrunk to the fewest faults that reproduce it,
/// as in property-based testing. See docs/testing/fault-search.md.
/// </summary>
public static class FaultSearch
{
    private const string SeedsEnvironmentVariable = "ACTORQUORUM_SEEDS";
    private const int MaxShrinkRuns = 200;
    private const int FewFaults = 3;
    private const ulong MaxFurtherSeeds = 30;
    private const int MaxNameLength = 80;
    private const int MaxNamedFields = 5;

    private const string NondeterminismMessage =
        "two runs of this seed differ, so a failure could not be replayed. Look for Guid.NewGuid, DateTime.UtcNow, Stopwatch, "
        + "new Random(), static fields, and objects that outlive a run. "
        + "Use program.Random, and program.Time or the host's TimeProvider.";

    /// <summary>Runs a test with many seeds, each in a new cluster that has a leader, until one fails.</summary>
    /// <remarks>
    /// The environment variable <c>ACTORQUORUM_SEEDS</c> overrides the seeds with a range such as <c>1..300</c>, or a single seed such as
    /// <c>17</c>. The first seed runs twice, and the search fails if the two runs differ, because a failure could then not be replayed.
    /// Before that, the test runs once with the seed 1 and without faults, to find the call sites at which the faults are aimed.
    /// </remarks>
    /// <param name="test">
    /// Starts programs, calls <see cref="SeededFaults.Run"/>, and checks the result. It must not be async, and must create its own objects,
    /// because it runs once for each seed and again while a failure is shrunk.
    /// </param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <param name="name">The name of the HTML timeline that is written for a failure; by default, the calling test.</param>
    /// <exception cref="SimulationFailedException">A seed failed. The message shows the faults that reproduce the failure.</exception>
    public static void Run(Action<SimulatedCluster, SeededFaults> test, SearchOptions? options = null, [CallerMemberName] string name = "")
    {
        SeededTest.RequireSynchronous(test);
        options = ChooseSeeds(options ?? new(), Environment.GetEnvironmentVariable(SeedsEnvironmentVariable));
        if (options.FindProblem() is { } problem) throw new ArgumentException($"{problem}.", nameof(options));
        var search = new SearchContext(test, options);
        search.Statics.Include(test);
        var end = options.FirstSeed + (ulong)options.Seeds;
        var includesBaselineSeed = options.FirstSeed <= SearchContext.BaselineSeed && SearchContext.BaselineSeed < end;

        // The baseline run, which has no faults, finds the call sites. Its failure is reported only if its seed is among the requested
        // ones.
        if (options.Faults != SearchFaults.None && search.RunBaseline() is { Failure: not null } baseline && includesBaselineSeed)
            throw Report(baseline, search, name);

        var summary = new SearchSummary(name, options, search.Statics.Changed);
        SeedOutcome? simplest = null;
        for (var seed = options.FirstSeed; seed < end && simplest is not { Faults.Count: <= FewFaults }; seed++)
        {
            var outcome = SeedOutcome.Run(search, seed, only: null);
            summary.Add(outcome.Coverage);
            if (outcome.Failure is not null)
            {
                // Shrink the failure. If it still needs more than FewFaults faults, the loop tries some further seeds, which may fail with
                // fewer.
                var shrunk = Shrink(outcome, only => SeedOutcome.Run(search, outcome.Seed, only));
                if (simplest is null || shrunk.Faults.Count < simplest.Faults.Count) simplest = shrunk;
                end = Math.Min(end, seed + MaxFurtherSeeds);
            }
            else if (seed == options.FirstSeed || outcome.SharedMutex is not null)
            {
                CheckSecondRun(outcome, search, name);
            }
        }

        if (simplest is not null) throw Report(simplest, search, name);
        options.OnPassed(summary);
    }

    internal static SearchOptions ChooseSeeds(SearchOptions options, string? seedRange)
    {
        if (string.IsNullOrWhiteSpace(seedRange)) return options;
        var ends = seedRange.Split("..", 2);
        return ulong.TryParse(ends[0], CultureInfo.InvariantCulture, out var first)
            && ulong.TryParse(ends[^1], CultureInfo.InvariantCulture, out var last) && last >= first && last - first < int.MaxValue
            ? options with { FirstSeed = first, Seeds = (int)(last - first + 1) }
            : throw new InvalidOperationException(
                $"{SeedsEnvironmentVariable} is '{seedRange}': use a seed such as 17, or a range such as 1..300.");
    }

    /// <summary>
    /// Runs a seed again to check that it is deterministic. This also confirms a <c>SharedMutex</c>, a static semaphore on which two
    /// programs have waited for each other. It is reported only if both runs show it, because a test that runs in parallel can use that
    /// semaphore too.
    /// </summary>
    private static void CheckSecondRun(SeedOutcome first, SearchContext search, string name)
    {
        var second = SeedOutcome.Run(search, first.Seed, only: null);
        if (first.FindDifference(second) is { } difference)
            throw Report(first with { Failure = new($"{NondeterminismMessage}\n{difference}", null) }, search, name);
        if (first.SharedMutex is not { } sharedMutex || sharedMutex != second.SharedMutex) return;

        var error = new InvalidOperationException(sharedMutex);
        if (search.Options.Tolerates?.Invoke(error) != true) throw Report(first with { Failure = new(sharedMutex, error) }, search, name);
    }

    /// <summary>
    /// Shrinks a failure: repeatedly reruns the seed with subsets of its faults, and keeps any subset that still fails in the same way.
    /// </summary>
    private static SeedOutcome Shrink(SeedOutcome failed, Func<PlannedFault[], SeedOutcome> run)
    {
        var runs = 0;
        var kind = failed.Failure!.Kind;
        while (true)
        {
            var smaller = ListSubsets(failed.Faults).TakeWhile(_ => runs++ < MaxShrinkRuns).Select(run)
                .FirstOrDefault(outcome => outcome.Failure?.Kind == kind);
            if (smaller is null) return failed;
            failed = smaller;
        }
    }

    /// <summary>
    /// Lists the subsets to try. Most bugs need at most one fault, so the empty set and single faults come first, followed by removing ever
    /// smaller chunks (delta debugging).
    /// </summary>
    private static IEnumerable<PlannedFault[]> ListSubsets(List<PlannedFault> faults)
    {
        if (faults.Count > 0) yield return [];
        foreach (var fault in faults.Count > 2 ? faults : []) yield return [fault];
        for (var size = faults.Count / 2; size > 0; size /= 2)
            foreach (var dropped in faults.Chunk(size).Reverse())
                yield return [.. faults.Except(dropped)];
    }

    private static SimulationFailedException Report(SeedOutcome outcome, SearchContext search, string name)
    {
        var (description, cause) = outcome.Failure!;
        var faultCountText = outcome.Faults.Count switch { 0 => "without a fault", 1 => "with 1 fault", var count =>
            $"with {count} faults" };
        var title = $"seed {outcome.Seed} fails {faultCountText}";
        if (search.Statics.Changed is { Count: > 0 } fields)
            title += $" (all programs and seeds share the static {string.Join(", ", fields.Take(MaxNamedFields))}, which may be the cause)";
        var fileName = string.Concat(
            name.Where(character => char.IsAsciiLetterOrDigit(character) || character is '_' or '-').Take(MaxNameLength));
        var keys = outcome.Keys is null ? "" : $"\n{outcome.Keys}";
        var page = TimelinePage.Render($"{name}: {title}", description + keys, outcome.Names, outcome.Timeline);
        var text = $"""
            {title}: {description}
            {TimelineText.Render(outcome.Timeline)}{keys}
            timeline: {Save(search.Options.ReportDirectory, $"{fileName}-seed-{outcome.Seed}.html", page)}
            to replay it: set the environment variable {SeedsEnvironmentVariable}={outcome.Seed}
            """;
        return new((long)outcome.Seed, text, cause);
    }

    private static string Save(string directory, string name, string page)
    {
        try
        {
            var path = Path.Combine(Directory.CreateDirectory(directory).FullName, name);
            File.WriteAllBytes(path, Encoding.UTF8.GetBytes(page));
            return path;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return $"could not be written. Set SearchOptions.ReportDirectory to a writable directory. {error.Message}";
        }
    }
}
