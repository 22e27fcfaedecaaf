using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Tests.Common;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Docs;

/// <summary>Runs the commands and C# programs of each page in order. <c>pages.sh</c> has the setup and the exceptions.</summary>
public abstract class PageRunTests(ITestOutputHelper output)
{
    /// <summary>A private network lets a page use its own addresses and ports. All of its processes end with the script.</summary>
    private static readonly string[] s_isolation = ["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"];

    private static readonly string[] s_tools = ["unshare", "ip", "script", "curl", "etcdctl"];

    /// <summary>Splits the pages into three parts, because only classes run in parallel. CI runs the first.</summary>
    public static TheoryData<string> GetPages(string part) =>
    [
        .. Page.All.Where(page => !page.Blocks.Any(block => block.IsPartOfProject))
            .SelectMany(page => page.Blocks).Where(block => block.Language == "csharp" || block.Commands.Any())
            .Select(block => block.Run).Distinct().Where(name => GetPart(name) == part),
    ];

    private static string GetPart(string name) =>
        name.StartsWith("docs/operate/", StringComparison.Ordinal) ? nameof(Operate)
        : name.StartsWith("docs/start/", StringComparison.Ordinal) || name.StartsWith("README.md", StringComparison.Ordinal) ? nameof(Start)
        : nameof(Others);

    private async Task RunAsync(string name)
    {
        foreach (var tool in s_tools) Skip.If(CliProcess.Find(tool) is null, $"{tool} is not installed.");
        var probe = await CliProcess.RunAsync(CliProcess.StartProgram("unshare", [.. s_isolation, "true"]));
        Skip.If(probe.ExitCode != 0, $"The test needs Linux namespaces: {probe.Errors}");
        using var folder = new ScratchFolder();
        await File.WriteAllLinesAsync(Path.Combine(folder.Path, "steps"), ExtractSteps(name, folder));
        var script = Path.Combine(Repository.Root, "tests", "ActorQuorum.EndToEnd.Tests", "Docs", "run-page.sh");

        await using var run =
            CliProcess.StartProgram("unshare", [.. s_isolation, "bash", script, name, folder.Path, AppContext.BaseDirectory]);

        // Each wait of the script has its own limit. This one only ends a command that hangs.
        await run.WaitForExitAsync(TimeSpan.FromMinutes(10));

        run.ExitCode.ShouldBe(0, run.ToString());
        output.WriteLine(run.Output);
    }

    /// <summary>Saves each block to a file such as <c>hocon-1</c>, and returns a shell line for each command and program.</summary>
    private static List<string> ExtractSteps(string run, ScratchFolder folder)
    {
        List<string> steps = [];
        Dictionary<string, int> counts = [];

        // A snippet that is copied from a test runs as part of that test.
        foreach (var block in new Page(run.Split('#')[0]).Blocks.Where(block => block.Run == run && block.Source.Length == 0))
        {
            counts[block.Language] = counts.GetValueOrDefault(block.Language) + 1;
            var name = $"{block.Language}-{counts[block.Language]}";
            var file = folder.Write(name, block.Text);
            if (block.Language == "csharp" && Snippet.Compile(block.Text) is { Options.OutputKind: OutputKind.ConsoleApplication } program)
            {
                program.WithAssemblyName(name).Emit($"{file}.dll").Success.ShouldBeTrue($"{block.Place} does not compile");
                File.Copy(Path.ChangeExtension(CliProcess.Library, "runtimeconfig.json"), $"{file}.runtimeconfig.json");
                steps.Add($"dotnet {name}.dll");
            }
            else if (!block.Text.StartsWith("#!", StringComparison.Ordinal))
            {
                steps.AddRange(block.Commands);
            }
        }

        return steps;
    }

    [Trait("Length", "medium")]
    public sealed class Start(ITestOutputHelper output) : PageRunTests(output)
    {
        [SkippableTheory]
        [MemberData(nameof(GetPages), nameof(Start))]
        public Task The_commands_and_programs_work(string page) => RunAsync(page);
    }

    [Trait("Length", "long")]
    public sealed class Operate(ITestOutputHelper output) : PageRunTests(output)
    {
        [SkippableTheory]
        [MemberData(nameof(GetPages), nameof(Operate))]
        public Task The_commands_and_programs_work(string page) => RunAsync(page);
    }

    [Trait("Length", "long")]
    public sealed class Others(ITestOutputHelper output) : PageRunTests(output)
    {
        [SkippableTheory]
        [MemberData(nameof(GetPages), nameof(Others))]
        public Task The_commands_and_programs_work(string page) => RunAsync(page);
    }
}
