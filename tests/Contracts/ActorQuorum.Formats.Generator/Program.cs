using ActorQuorum.Formats.Generator.Builds;
using ActorQuorum.Formats.Generator.Repairs;
using ActorQuorum.Formats.Generator.Scenarios;

const string Usage = """
    usage: dotnet run --project tests/Contracts/ActorQuorum.Formats.Generator -- PROGRAM NAME [SCENARIO...]
      Runs PROGRAM, a build of aq (the executable or its .dll), and stores the files that it writes in tests/FormatExamples/NAME.
      The scenarios are single, cluster, restore, lease, retry, batch, import, value, index, layer, transfer, journal, journal-clusters,
      journal-restore, projection, repair, logout, give-up and vote. By default, all these run.
      The scenario processor needs a build of samples/ReplicatedCounter as PROGRAM.

    usage: dotnet run --project tests/Contracts/ActorQuorum.Formats.Generator -- release CHECKOUT COMMIT
      Records a cluster and a backup of a release in tests/FormatExamples/releases/COMMIT.zip. CHECKOUT has Release builds of
      src/ActorQuorum.Cli and samples/Bank.
    """;

if (args is ["release", var checkout, var commit])
{
    Ports.ThrowIfInUse();
    using var release = new ReleaseBuild(Path.GetFullPath(checkout));
    var recording = new ExampleSet();
    await ReleaseScenario.RunAsync(release, commit, recording);
    recording.Save(Path.Combine(Repository.Root, "tests", "FormatExamples", ReleaseScenario.Folder));
    return 0;
}

Dictionary<string, Func<Build, ExampleSet, Task>> scenarios = new()
{
    ["single"] = SingleNodeScenario.RunAsync,
    ["cluster"] = ClusterScenario.RunAsync,
    ["restore"] = RestoreScenario.RunAsync,
    ["lease"] = LeaseScenario.RunAsync,
    ["retry"] = RetryScenario.RunAsync,
    ["batch"] = BatchScenario.RunAsync,
    ["import"] = ImportScenario.RunAsync,
    ["value"] = ValueScenario.RunAsync,
    ["index"] = ValueScenario.RunWithIndexFilesAsync,
    ["layer"] = LayerScenario.RunAsync,
    ["transfer"] = TransferScenario.RunAsync,
    ["journal"] = JournalScenario.RunAsync,
    ["journal-clusters"] = JournalClusterScenario.RunAsync,
    ["journal-restore"] = JournalClusterScenario.RunRestoreAsync,
    ["projection"] = ProjectionScenario.RunAsync,
    ["repair"] = RepairScenario.RunAsync,
    ["logout"] = LogoutScenario.RunAsync,
    ["give-up"] = GiveUpScenario.RunAsync,
    ["vote"] = VoteScenario.RunAsync,
    [ProcessorScenario.Name] = ProcessorScenario.RunAsync,
};

if (args is not [var program, var name, .. var chosen] || !File.Exists(program) || Path.GetFileName(name) != name
    || !chosen.All(scenarios.ContainsKey))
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
foreach (var (scenario, run) in scenarios)
{
    if (chosen.Length == 0 ? scenario != ProcessorScenario.Name : chosen.Contains(scenario)) await run(build, examples);
}

examples.Save(target);
Console.WriteLine($"Wrote {target}");
return 0;
