using System.Diagnostics;
using System.Globalization;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Fuzz.Tests.Targets;

const string Instrumented = "--instrumented";
var timeout = TimeSpan.FromSeconds(30);
if (args is [] or [Instrumented])
{
    Console.WriteLine("Usage: NUMBER-OF-INPUTS [DECODER-NAME-PREFIX], for example: 1000000 log");
    return 2;
}

if (args[0] != Instrumented) return InstrumentedCopy.Run([Instrumented, .. args]);
var count = long.Parse(args[1], CultureInfo.InvariantCulture);
var name = args.ElementAtOrDefault(2) ?? "";
var findings = 0;
var coverage = new Coverage();
var seed = Random.Shared.Next();
Console.WriteLine($"seed {seed}\n");
Console.WriteLine("| decoder | inputs | accepted | branches | seconds | findings |\n| --- | ---: | ---: | ---: | ---: | ---: |");
foreach (var target in AllTargets.List.Where(target => target.Name.StartsWith(name, StringComparison.Ordinal)))
{
    coverage.Restart();
    var run = new FuzzRun(target, seed, coverage);
    using var watchdog = new Timer(_ => StopIfStuck(run), null, timeout, timeout);
    var clock = Stopwatch.StartNew();
    run.Execute(count);
    Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"| {target.Name} | {count} | {run.Accepted} | {coverage.Branches} | {clock.Elapsed.TotalSeconds:F0} | {run.Findings.Count} |"));
    foreach (var finding in run.Findings) Console.WriteLine(finding);
    findings += run.Findings.Count;
}

return findings == 0 ? 0 : 1;

void StopIfStuck(FuzzRun run)
{
    if (run.Current is not (var input, var began) || Stopwatch.GetElapsedTime(began) < timeout) return;
    Console.WriteLine(new Finding(input, $"An input took more than {timeout.TotalSeconds} seconds."));
    Environment.Exit(1);
}
