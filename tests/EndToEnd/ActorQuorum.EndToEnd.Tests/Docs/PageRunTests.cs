using ActorQuorum.EndToEnd.Tests.Harness;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Docs;

/// <summary>Runs the commands and C# programs of each page in order. The folder <c>pages</c> has their setups.</summary>
public abstract class PageRunTests(ITestOutputHelper output)
{
    /// <summary>A private network lets a page use its own addresses and ports. All of its processes end with the script.</summary>
    private static readonly string[] s_isolation = ["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"];

    private static readonly string[] s_tools = ["unshare", "ip", "script", "curl", "etcdctl"];

    /// <summary>Splits the pages into three parts, because only classes run in parallel.</summary>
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
        PageSteps.Write(name, folder);
        var script = Path.Combine(Repository.Root, "tests", "EndToEnd", "ActorQuorum.EndToEnd.Tests", "Docs", "run-page.sh");

        // PostgreSQL runs outside the namespaces, where its user exists. A page reaches it through its Unix socket.
        var needsDatabase = new Page(name.Split('#')[0]).Blocks.SelectMany(block => block.Commands)
            .Any(command => command.StartsWith("psql ", StringComparison.Ordinal));
        Skip.If(needsDatabase && !PostgresPrograms.AreInstalled, PostgresPrograms.SkipReason);
        await using var postgres = needsDatabase ? await PostgresServer.StartTemporaryAsync() : null;
        string[] variables = postgres is null ? [] : [$"PGHOST={postgres.SocketFolder}", $"PGPORT={postgres.Port}"];

        await using var run = CliProcess.StartProgram(
            "unshare", [.. s_isolation, "env", .. variables, "bash", script, name, folder.Path, AppContext.BaseDirectory]);

        // Each wait of the script has its own limit. This one only ends a command that hangs.
        await run.WaitForExitAsync(TimeSpan.FromMinutes(10));

        run.ExitCode.ShouldBe(0, run.ToString());
        output.WriteLine(run.Output);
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
