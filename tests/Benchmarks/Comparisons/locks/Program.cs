// Compares distributed locks through the interface of the DistributedLock library, with each provider's defaults. run.sh starts the
// servers and this program. The stores alternate within each trial, so that noise affects them equally.
using System.CommandLine;
using ActorQuorum.LockBenchmark;

var storesArgument = new Argument<string[]>("stores") { Description = "NAME=HOST:PORT,... of each.", Arity = ArgumentArity.OneOrMore };
var loadsOption = new Option<string>("--loads") { Description = "Comma-separated names of the loads to run [default: all]." };
var trialsOption = new Option<int>("--trials") { Description = "Trials of each load on each store.", DefaultValueFactory = _ => 5 };
var secondsOption = new Option<double>("--seconds") { Description = "The duration of a trial.", DefaultValueFactory = _ => 1.5 };
var command = new RootCommand("Compares distributed locks.") { storesArgument, loadsOption, trialsOption, secondsOption };
command.SetAction(async arguments =>
{
    var (trials, seconds) = (arguments.GetValue(trialsOption), arguments.GetValue(secondsOption));
    if (trials < 1 || seconds <= 0) return Fail("--trials and --seconds must be positive");

    string[] known = [.. Load.All.Select(load => load.Name)];
    var names = arguments.GetValue(loadsOption)?.Split(',') ?? known;
    if (names.Except(known).FirstOrDefault() is { } unknown)
        return Fail($"unknown load \"{unknown}\": choose from {string.Join(',', known)}");

    Store[] stores = [.. arguments.GetRequiredValue(storesArgument).Select(Store.Connect)];
    await CompareAsync(stores, [.. Load.All.Where(load => names.Contains(load.Name))], trials, TimeSpan.FromSeconds(seconds));
    return 0;
});
return await command.Parse(args).InvokeAsync(new() { ProcessTerminationTimeout = null });

static async Task CompareAsync(Store[] stores, Load[] loads, int trials, TimeSpan duration)
{
    // The warm-up always runs every load, so that a load's result does not depend on which other loads were chosen.
    foreach (var store in stores)
        foreach (var load in Load.All)
            await load.RunAsync(store, duration);

    Console.WriteLine("# Medians of the trials, except for the last column, which is the longest wait in any trial.");
    Console.WriteLine($"{"# load",-14} {"store",-12} {"locks/s",8} {"wait-p50-ms",12} {"longest-ms",11} {"longest-of-all-ms",18}");
    foreach (var load in loads)
    {
        var results = stores.Select(_ => new List<TrialResult>()).ToArray();
        for (var trial = 0; trial < trials; trial++)
            foreach (var (index, store) in stores.Index())
                results[index].Add(await load.RunAsync(store, duration));
        foreach (var (store, storeResults) in stores.Zip(results)) PrintRow(load, store, storeResults);
    }
}

static void PrintRow(Load load, Store store, List<TrialResult> results)
{
    double Median(Func<TrialResult, double> figure) => results.Select(figure).Order().ElementAt(results.Count / 2);

    Console.WriteLine(
        $"{load.Name,-14} {store.Name,-12} {Median(trial => trial.PerSecond),8:F0} {Median(trial => trial.MedianWaitMs),12:F2} "
        + $"{Median(trial => trial.LongestWaitMs),11:F1} {results.Max(trial => trial.LongestWaitMs),18:F1}");
}

static int Fail(string message)
{
    Console.Error.WriteLine($"error: {message}");
    return 2;
}
