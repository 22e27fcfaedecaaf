using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;

namespace ActorQuorum.PropertyTests;

/// <summary>
/// Runs the standard tests under coverlet, and fails if the branch coverage of an area is more than two points below its baseline in
/// <c>coverage.txt</c>. The standard tests are fixed seeds of each randomized test, and the unit tests in <see cref="GateUnitTests"/>.
/// </summary>
internal static class CoverageGate
{
    /// <summary>The tolerance in percentage points, so that a commit passes if only ordinary unit tests cover its new branches.</summary>
    private const double Slack = 2;

    private const string Settings = "DataCollectionRunSettings.DataCollectors.DataCollector.Configuration";

    private const string Remedy = """
        The coverage is too low. Look for your files in that list, and cover their branches: extend a randomized test, or put
        [Trait("Kind", "gate")] on unit tests that cover them. Then measure again with ./build.ps1 prove coverage.
        """;

    private static readonly string s_folder = Path.Combine(Repository.Root, "artifacts", "coverage");

    public static bool Measure()
    {
        // The tool rewrites the assemblies, so it gets a copy.
        var program = ProgramCopy.Create(s_folder);
        var assemblies = MeasuredCode.Projects.Select(project => $"[{Path.GetFileName(project)}]*");
        using var run = Process.Start("dotnet",
        [
            "test", program, "--collect", "XPlat Code Coverage", "--results-directory", s_folder, "--test-adapter-path", FindCoverlet(),
            "--logger", "console;verbosity=detailed", "--",
            $"{Settings}.Format=json", $"{Settings}.SingleHit=true", $"{Settings}.Include={string.Join(',', assemblies)}",
            $"{Settings}.ExcludeByFile={string.Join(',', FindOtherFolders().Select(folder => $"**/{folder}/*.cs"))}",
        ]);
        run.WaitForExit();
        return Report(Directory.GetFiles(s_folder, "coverage.json", SearchOption.AllDirectories).Single()) && run.ExitCode == 0;
    }

    public static bool Report(string path)
    {
        var branches = Read(path).ToList();
        var baselines = File.ReadLines(Path.Combine(Repository.Root, "tests", "Randomized", "ActorQuorum.PropertyTests", "coverage.txt"))
            .Where(line => line is not ['#', ..]).Select(line => line.Split(' '))
            .ToDictionary(line => line[0], line => double.Parse(line[1], CultureInfo.InvariantCulture));
        var hasPassed = true;
        foreach (var (area, baseline) in baselines)
        {
            var floor = baseline - Slack;
            var own = branches.FindAll(branch => area == "all" || MeasuredCode.Files[branch.Path] == area);
            var percent = 100.0 * own.Count(branch => branch.HasRun) / own.Count;
            hasPassed &= percent >= floor;
            var verdict = percent >= floor ? "" : $", which is below the floor of {floor:0.0} %";
            Console.WriteLine($"{area}: {percent:0.0} % of {own.Count} branches{verdict}");
        }

        var list = Path.Combine(Directory.CreateDirectory(s_folder).FullName, "uncovered.txt");
        var lines = branches.Where(branch => !branch.HasRun).OrderBy(branch => (branch.Path, branch.Line)).CountBy(branch => branch);
        File.WriteAllLines(list, lines.Select(line => $"{line.Key.Path}:{line.Key.Line}: {line.Value} x {line.Key.Text}"));
        Console.WriteLine($"The uncovered branches are listed in {list}.");
        if (!hasPassed) Console.WriteLine(Remedy);
        return hasPassed;
    }

    /// <summary>Returns the folders of the measured projects that do not count. They run faster without the tool.</summary>
    private static IEnumerable<string> FindOtherFolders()
    {
        var projects = MeasuredCode.Projects.Select(project => Path.Combine(Repository.Root, project));
        return projects.SelectMany(project => Directory.EnumerateFiles(project, "*.cs", SearchOption.AllDirectories))
            .Select(MeasuredCode.ToRelative).Select(GetFolder).Except(MeasuredCode.Files.Keys.Select(GetFolder));

        static string GetFolder(string path) => path[..path.LastIndexOf('/')];
    }

    private static string FindCoverlet() => (string)AppContext.GetData("Coverlet")!;

    private static IEnumerable<Branch> Read(string path)
    {
        foreach (var (file, types) in JsonNode.Parse(File.ReadAllText(path))!.AsObject().SelectMany(module => module.Value!.AsObject()))
        {
            var relative = MeasuredCode.ToRelative(file);
            if (!MeasuredCode.Files.ContainsKey(relative)) continue;
            var root = MeasuredCode.Parse(relative);
            var lines = root.GetText().Lines;
            var checks = root.DescendantNodes().Where(MeasuredCode.IsCheck).Select(check => lines.GetLinePositionSpan(check.Span)).ToList();
            var methods = types!.AsObject().SelectMany(type => type.Value!.AsObject());
            foreach (var branch in methods.SelectMany(method => method.Value!["Branches"]!.AsArray()))
            {
                var line = (int)branch!["Line"]! - 1;
                if (checks.Exists(check => check.Start.Line <= line && line <= check.End.Line)) continue;
                yield return new(relative, line + 1, lines[line].ToString().Trim(), (int)branch["Hits"]! > 0);
            }
        }
    }

    private sealed record Branch(string Path, int Line, string Text, bool HasRun);
}
