using ActorQuorum.Formats.Generator.Builds;
using ActorQuorum.Formats.Generator.Scenarios;
using ActorQuorum.Tests.Common;

const string Usage = """
    usage: dotnet run --project tests/ActorQuorum.Formats.Generator -- PROGRAM NAME
      Runs PROGRAM, a build of aq (the executable or its .dll), and stores the files that it writes in tests/FormatExamples/NAME.
    """;

if (args is not [var program, var name] || !File.Exists(program) || Path.GetFileName(name) != name)
{
    Console.Error.WriteLine(Usage);
    return 2;
}

var target = Path.Combine(Repository.Root, "tests", "FormatExamples", name);
if (Path.Exists(target))
{
    Console.Error.WriteLine($"{target} already exists. Examples are never regenerated: choose a new name.");
    return 1;
}

Ports.ThrowIfInUse();
var build = new Build(Path.GetFullPath(program));
var examples = new ExampleSet();
await SingleNodeScenario.RunAsync(build, examples);
await ClusterScenario.RunAsync(build, examples);
await VoteScenario.RunAsync(build, examples);
examples.Save(target);
Console.WriteLine($"Wrote {target}");
return 0;
