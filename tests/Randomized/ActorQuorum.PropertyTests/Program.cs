using System.Globalization;
using ActorQuorum.PropertyTests;

const string Mutations = "60";

// New seeds of every kind take about an eighth of the standard set's time.
const int StandardSeedsPerNew = 8;

var hasPassed = args switch
{
    ["coverage" or "reach"] => CoverageGate.Measure(),
    ["coverage" or "reach", var path] => CoverageGate.Report(path),
    ["test", var name] => Run(GateUnitTests.Standard.Where(search => search.Name.Contains(name, StringComparison.Ordinal))),
    _ when !args.Skip(1).All(text => uint.TryParse(text, out _)) || args is [_, _, "0"] => Explain(),
    ["mutations" or "changes", var seed, .. { Length: <= 1 } count] =>
        await new MutationRun((int)Parse(seed), (int)Parse(count.FirstOrDefault(Mutations))).RunAsync(),
    ["serve"] => WorkerProcess.Serve(),
    ["new", var first] =>
        Run(WithNewSeeds(Parse(first), SeededRun.Runs.Select(runs => (runs.Kind, 1 + (runs.Seeds / StandardSeedsPerNew))))),
    ["new", var first, var count] => Run(WithNewSeeds(Parse(first), SeededRun.Runs.Select(runs => (runs.Kind, (int)Parse(count))))),
    [GateUnitTests.Kind, var seed] => Run(GateUnitTests.ForSeed(Parse(seed))),
    [var kind, var first, .. { Length: <= 1 } count] when SeededRun.Runs.Any(runs => runs.Kind == kind) =>
        Run(SeededRun.ForSeeds(kind, Parse(first), (int)Parse(count.FirstOrDefault("1")))),
    _ => Explain(),
};
return hasPassed ? 0 : 1;

static ulong Parse(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);

static IEnumerable<SeededRun> WithNewSeeds(ulong first, IEnumerable<(string Kind, int Count)> kinds) =>
    GateUnitTests.ForSeed(first).Concat(kinds.SelectMany(runs => SeededRun.ForSeeds(runs.Kind, first, runs.Count)));

static bool Run(IEnumerable<SeededRun> searches)
{
    List<SeededRun> all = [.. searches.Where(search => search.IsChosen)];
    var failures = SeededRun.RunAll(all, Console.WriteLine);
    failures.ForEach(Console.WriteLine);
    Console.WriteLine($"{failures.Count} of {all.Count} seeds violate a guarantee");
    return failures.Count == 0 && all.Count > 0;
}

static bool Explain()
{
    Console.Error.WriteLine($"""
        KIND SEED [COUNT]       runs seeds of one kind
        models SEED             runs each comparison with a model on that seed
        test NAME               runs the unit tests of the coverage gate whose names contain NAME
        new SEED [COUNT]        runs seeds of every kind, by default a few
        coverage [FILE]         measures the branch coverage of the standard tests, or reads it from coverlet's file
        mutations SEED [COUNT]  runs the standard tests on a random sample of mutations, {Mutations} by default

        The kinds, and the properties that they check:
        {string.Join('\n', SeededRun.Runs.Select(runs => $"  {runs.Kind,-24}{runs.Property.Replace('_', ' ')}"))}
        """);
    return false;
}
