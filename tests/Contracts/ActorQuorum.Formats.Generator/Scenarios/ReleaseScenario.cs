using System.Text;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records a stopped cluster of three members, and its backup, with every kind of data that a release can store.</summary>
/// <remarks>
/// The workload runs twice: the members' snapshots cover the first round, and only their logs have the second. After the data directories
/// are copied, the release starts again, so that the expected content is what the release itself reads from those files.
/// </remarks>
internal sealed class ReleaseScenario(ReleaseBuild release, Workspace workspace)
{
    /// <summary>The folder of the recordings in <c>tests/FormatExamples</c>.</summary>
    public const string Folder = "releases";

    private const string Settings = "election.timeout = 1s, storage.segment-size = 64KiB";

    private static readonly int[] s_members = [1, 2, 3];

    private static readonly string[] s_questions =
    [
        "get app/counter", "login zoë replaced", $"login zoë {Workload.ReaderPassword}", "get app/counter", "get empty", "get large/2/64",
        $"login root {Workload.RootPassword}", "users", "roles", "leases", "alarms", "cluster", "members", Transcript.JournalKeys,
        Transcript.OtherHistory,
    ];

    private readonly string _archive = Directory.CreateDirectory(Path.Combine(workspace.Root, "archive")).FullName;
    private long _sum;

    private Gateway Node => workspace[1];

    public static async Task RunAsync(ReleaseBuild release, string name, ExampleSet examples)
    {
        using var workspace = new Workspace(await release.CompileApplicationAsync());
        var scenario = new ReleaseScenario(release, workspace);
        await scenario.WriteSnapshotsAsync();
        var expected = await scenario.WriteLogTailsAsync();
        expected += await scenario.BackUpAndContinueAsync(expected);
        var configs = s_members.Select(node => $"n{node}.conf");
        examples.Add(name, expected, scenario._archive, [.. configs, "backup.snap", "data", SqlProjection.DatabaseFile]);
    }

    private async Task WriteSnapshotsAsync()
    {
        await StartAsync("snapshot { entries = 10, trailing-entries = 1 }, storage.index-memory = 64KiB");
        await Workload.WriteAndCompactAsync(Node);

        // These keys fill the memtable, so that the members write index files.
        var wide = Enumerable.Range(10, 40).Select(i => Workload.Put($"wide/{i}/{new string('k', 1000)}", $"{i}"));
        await Node.CallAsync("kv/txn", new { success = wide });
        await Workload.DeleteAsync(Node, "wide/11", "wide/49");
        await Workload.EnableAuthenticationAsync(Node);
        await Workload.AddWriterRoleAsync(Node);
        await WriteAsync(round: 1);
        await workspace.WaitForSnapshotsAsync(s_members);
        await workspace.StopAsync(s_members);
    }

    private async Task<string> WriteLogTailsAsync()
    {
        await RestartAsync();

        // A change of users can cause a snapshot, so it comes first.
        await Node.CallAsync("auth/user/grant", new { user = "zoë", role = "writer" });
        await WaitForAgreementAsync();
        var index = await workspace.GetLastIndexAsync(1);
        await WriteAsync(round: 2);

        // The projections have not handled these events and deletes when the cluster stops.
        await RunStepAsync(JournalSteps.Write);
        await WaitForAgreementAsync();
        var expected = await AskAsync(1);
        await workspace.StopAsync(s_members);
        workspace.RequireLogAfter(index, s_members);

        foreach (var path in Directory.GetFileSystemEntries(workspace.Root, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal))
        {
            var copy = Path.Combine(_archive, Path.GetRelativePath(workspace.Root, path));
            if (Directory.Exists(path)) Directory.CreateDirectory(copy);
            else File.Copy(path, copy);
        }

        return expected;
    }

    /// <summary>Returns the results of the journal's steps, which come after the backup because they change the content.</summary>
    private async Task<string> BackUpAndContinueAsync(string expected)
    {
        await RestartAsync();
        string[] login = ["--user", $"root:{Workload.RootPassword}"];
        using (var aq = release.Aq.Start(_archive, ["snapshot", "save", "backup.snap", "--endpoints", Ports.Client(1), .. login]))
            await aq.WaitForSuccessAsync();
        if (await AskAsync(1) != expected) throw new InvalidOperationException("The content has changed with the restart.");

        string[] steps = [JournalSteps.Read, JournalSteps.Continue, JournalSteps.Project, JournalSteps.ProjectToSql];
        var results = new StringBuilder();
        foreach (var step in steps) results.Append(Transcript.QuestionPrefix).Append(step).Append('\n').Append(await RunStepAsync(step));
        return results.ToString();
    }

    private async Task WriteAsync(int round)
    {
        await Workload.WriteHistoryAsync(Node, round);
        await Workload.WriteLeasesAsync(Node, round);

        // Values of more than 64 bytes go to value files. Together they fill more than one segment of the log.
        foreach (var length in (int[])[64, 65, 3000])
            await Workload.PutAsync(Node, $"large/{round}/{length}", $"{round}".PadRight(length, 'a'));
        await Workload.PutAsync(Node, $"large/{round}/3000", $"{round}".PadRight(3000, 'b'));
        await Workload.PutAsync(Node, "large/deleted", $"{round}".PadRight(40_000, 'c'));
        await Workload.DeleteAsync(Node, "large/deleted");

        // The processor rejects the second command.
        foreach (var command in (string[])["5", "five", "30"]) workspace.GetProcess(1).Type(command);
        _sum += 35;
        await Wait.UntilAsync(() => Task.FromResult(workspace.GetProcess(1).HasPrinted($"the sum is {_sum}")), "the processor has run");

        await RunStepAsync(JournalSteps.Write);
        await RunStepAsync(JournalSteps.Project);
        await RunStepAsync(JournalSteps.ProjectToSql);
    }

    private async Task StartAsync(string settings)
    {
        foreach (var node in s_members) workspace.Configure(node, s_members, $"{Settings}\n  {settings}");
        await workspace.StartAsync(s_members);
    }

    private async Task RestartAsync()
    {
        await StartAsync("");
        await Wait.UntilAsync(
            async () =>
            {
                await Node.LogInAsync("root", Workload.RootPassword);
                return true;
            },
            "root can log in");
    }

    private Task WaitForAgreementAsync() =>
        Wait.UntilAsync(async () => (await Task.WhenAll(s_members.Select(AskAsync))).Distinct().Count() == 1, "the members agree");

    private async Task<string> RunStepAsync(string step)
    {
        await workspace.RunAsync(step, Ports.Client(1), Workload.RootPassword, "step.txt");
        return (await File.ReadAllTextAsync(Path.Combine(workspace.Root, "step.txt"))).ReplaceLineEndings("\n");
    }

    private Task<string> AskAsync(int node) => Transcript.RecordAsync(workspace[node], s_questions);
}
