using System.Reflection;
using WineRunner;
using Xunit.Sdk;

// Usage: WineRunner ASSEMBLY RESULTS [PART-OF-NAME...]
// Wine sometimes crashes the runtime. Run this again until the last line of RESULTS is "done": it continues with the tests
// that have no result.
if (DotnetStandIn.IsCalled) Environment.Exit(DotnetStandIn.Run(args[0], args[1..]));
var assembly = Assembly.Load(args[0]);
using var results = new ResultFile(args[1]);
using var framework = new XunitTestFramework(new NullMessageSink());
using var discoverer = framework.GetDiscoverer(new ReflectionAssemblyInfo(assembly));
using var executor = framework.GetExecutor(assembly.GetName());

using var sink = new TestSink(results);
discoverer.Find(includeSourceInformation: false, sink, new RunOptions());
sink.Wait();
var open = sink.Found
    .Where(test => test.Traits.GetValueOrDefault("Length")?.Contains("long") != true)
    .Where(test => args.Length == 2 || args[2..].Any(part => test.DisplayName.Contains(part, StringComparison.Ordinal)))
    .Where(test => !results.HasEnded(test))
    .ToLookup(results.CountStarts);

// A test that was running during a crash runs alone. If the process crashes again, that is its result.
foreach (var test in open.Where(group => group.Key > 1).SelectMany(group => group))
{
    results.Add("failed", test.DisplayName, "The process crashed or hung.");
    results.End(test);
}

foreach (var tests in open[1].Chunk(1).Append([.. open[0]]).Where(tests => tests.Length > 0))
{
    executor.RunTests(tests, sink, new RunOptions());
    sink.Wait();
}

results.Add("done", "", "");

// A failed test may have left threads behind.
Environment.Exit(0);
