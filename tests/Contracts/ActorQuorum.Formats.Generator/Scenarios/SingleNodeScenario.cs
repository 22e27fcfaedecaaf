using System.Globalization;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Records the examples <c>log</c>, <c>snapshot</c>, <c>killed</c> and <c>backup</c>, which are stages of one node.</summary>
internal sealed class SingleNodeScenario(Workspace workspace, ExampleSet examples)
{
    private static readonly string[] s_logins =
    [
        "get app/counter", "login zoë replaced", $"login zoë {Workload.ReaderPassword}", "get app/counter", "get empty",
        $"login root {Workload.RootPassword}", "users", "roles",
    ];

    /// <summary>Whether the build has leases, users and alarms. The first release has none of them.</summary>
    private bool _hasLeases;
    private bool _needsLogin;

    private Gateway Node => workspace[1];

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        var scenario = new SingleNodeScenario(workspace, examples);
        await scenario.RecordLogAsync();
        await scenario.RecordSnapshotAsync();
        await scenario.RecordKilledAsync();
        await scenario.RecordBackupAsync();
    }

    private async Task RecordLogAsync()
    {
        await StartAsync();
        _hasLeases = await Node.SupportsAsync("lease/leases");
        await Workload.WriteAndCompactAsync(Node);
        await Workload.WriteHistoryAsync(Node, round: 1);
        if (_hasLeases)
        {
            await CauseClusterAlarmAsync();
            await Workload.WriteLeasesAsync(Node, round: 1);
            await Workload.EnableAuthenticationAsync(Node);
            _needsLogin = true;
            await Workload.SetAlarmAsync(Node, isActive: true);
        }

        var expected = await AskAsync("cluster", "members");
        await workspace.StopAsync(1);
        examples.Add("log", expected, workspace.Root, "n1.conf", "data");
    }

    /// <summary>Makes the node raise a NOSPACE alarm and clear it again.</summary>
    private async Task CauseClusterAlarmAsync()
    {
        await workspace.StopAsync(1);
        await workspace.StartWithAsync(1, "storage.reserve = 1TiB");
        await Wait.UntilAsync(async () => (await Node.CallAsync("maintenance/alarm"))["alarms"] is not null, "the alarm is raised");
        await workspace.StopAsync(1);
        await StartAsync();
        await Wait.UntilAsync(async () => (await Node.CallAsync("maintenance/alarm"))["alarms"] is null, "the alarm is cleared");
    }

    private async Task RecordSnapshotAsync()
    {
        await StartAsync();
        await WithoutAlarmAsync(async () =>
        {
            // These values fill more than one segment, and compress well.
            foreach (var letter in "abcd") await Workload.PutAsync(Node, "large", new string(letter, 30_000));
            await Workload.DeleteAsync(Node, "large");
        });
        await TakeSnapshotAsync();
        await StartAsync();
        await WithoutAlarmAsync(async () =>
        {
            await Workload.WriteHistoryAsync(Node, round: 2);
            if (_hasLeases) await Workload.WriteLeasesAsync(Node, round: 2);
        });
        var expected = await AskAsync("cluster", "members");
        await workspace.StopAsync(1);
        examples.Add("snapshot", expected, workspace.Root, "n1.conf", "data");
    }

    /// <summary>Runs the node until a snapshot covers all writes so far and the first segment is deleted.</summary>
    private async Task TakeSnapshotAsync()
    {
        var index = Gateway.Number((await Node.CallAsync("maintenance/status"))["raftIndex"]);
        await workspace.StopAsync(1);
        await StartAsync("snapshot { entries = 2, trailing-entries = 1 }");
        var data = Path.Combine(workspace.Root, "data", "n1");
        await Wait.UntilAsync(
            async () =>
            {
                await Workload.DeleteAsync(Node, "missing");
                var indexes = Directory.GetFiles(Path.Combine(data, "snapshots"), "*.snap")
                    .Select(file => long.Parse(Path.GetFileNameWithoutExtension(file), CultureInfo.InvariantCulture));
                return indexes.Any(last => last >= index) && !File.Exists(Path.Combine(data, "log", "0000000000000001.wal"));
            },
            "a snapshot has replaced the first segment");
        await workspace.StopAsync(1);
    }

    private async Task RecordKilledAsync()
    {
        await StartAsync();
        await WithoutAlarmAsync(() => Workload.WriteHistoryAsync(Node, round: 3));
        var expected = await AskAsync("cluster", "members");
        workspace.Kill(1);
        examples.Add("killed", expected, workspace.Root, "n1.conf", "data");
    }

    private async Task RecordBackupAsync()
    {
        await StartAsync();
        var expected = await AskAsync();
        string[] login = _needsLogin ? ["--user", $"root:{Workload.RootPassword}"] : [];
        await workspace.RunAsync(["snapshot", "save", "backup.snap", "--endpoints", Ports.Client(1), .. login]);
        await workspace.StopAsync(1);
        var status = await workspace.RunAsync("snapshot", "status", "backup.snap", "-o", "json");
        expected = $"{Transcript.QuestionPrefix}snapshot status\n{status}\n{expected}";
        examples.Add("backup", expected, workspace.Root, "n1.conf", "backup.snap");
    }

    private async Task StartAsync(string settings = "")
    {
        await workspace.StartWithAsync(1, settings);
        if (!_needsLogin) return;
        await Wait.UntilAsync(
            async () =>
            {
                await Node.LogInAsync("root", Workload.RootPassword);
                return true;
            },
            "root can log in");
    }

    private async Task WithoutAlarmAsync(Func<Task> write)
    {
        if (_hasLeases) await Workload.SetAlarmAsync(Node, isActive: false);
        await write();
        if (_hasLeases) await Workload.SetAlarmAsync(Node, isActive: true);
    }

    private Task<string> AskAsync(params string[] questions) =>
        Transcript.RecordAsync(Node, _hasLeases ? [.. s_logins, "leases", "alarms", .. questions, "history"] : [.. questions, "history"]);
}
