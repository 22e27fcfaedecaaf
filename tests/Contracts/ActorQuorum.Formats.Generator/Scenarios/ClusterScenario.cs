using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>
/// Records the examples <c>cluster</c> and <c>solo</c>. Of the three initial members, one truncates its log and one is reset. The node n4
/// joins later, and n5 is a learner that never starts.
/// </summary>
internal sealed class ClusterScenario(Workspace workspace, ExampleSet examples)
{
    private const string Settings = "election.timeout = 1s, storage.segment-size = 64KiB, snapshot { entries = 20, trailing-entries = 2 }";
    private const int Joiner = 4;
    private const int Learner = 5;

    private static readonly int[] s_founders = [1, 2, 3];
    private static readonly int[] s_voters = [.. s_founders, Joiner];

    private string[] _questions = ["cluster", "members", "history"];

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        foreach (var node in s_founders) workspace.Configure(node, s_founders, Settings);
        workspace.Configure(Joiner, [Joiner], Settings);
        await new ClusterScenario(workspace, examples).RunAsync();
    }

    private async Task RunAsync()
    {
        await workspace.StartAsync(s_founders);
        var truncated = await TruncateLeaderAsync();
        var node = workspace[truncated];
        await Workload.WriteAndCompactAsync(node);
        await Workload.WriteHistoryAsync(node, round: 1);
        if (await node.SupportsAsync("lease/leases"))
        {
            await Workload.WriteLeasesAsync(node, round: 1);
            _questions = ["leases", .. _questions];
        }

        await ResetAsync(s_founders.First(founder => founder != truncated));
        await AddMembersAsync();
        await Workload.WriteHistoryAsync(node, round: 2);
        await RecordClusterAsync();
        await RecordSoloAsync(truncated);
    }

    /// <summary>Gives the leader an entry that is never committed, and lets a new leader overwrite it. Returns the old leader.</summary>
    private async Task<int> TruncateLeaderAsync()
    {
        var leader = await FindLeaderAsync();
        int[] followers = [.. s_founders.Where(node => node != leader)];
        await Workload.PutAsync(workspace[leader], "first", "committed");
        workspace.Kill(followers);
        var put = Workload.PutAsync(workspace[leader], "refused", "never committed");
        var segment = Directory.GetFiles(Path.Combine(workspace.Root, "data", $"n{leader}", "log")).Single();
        await Wait.UntilAsync(() => ContainsAsync(segment, "never committed"), "the leader has stored the entry");
        workspace.Kill(leader);
        await put.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await workspace.StartAsync(followers);
        await workspace.StartAsync(leader);
        return leader;
    }

    private static async Task<bool> ContainsAsync(string path, string text)
    {
        using var reader = new StreamReader(File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return (await reader.ReadToEndAsync()).Contains(text, StringComparison.Ordinal);
    }

    private async Task<int> FindLeaderAsync()
    {
        foreach (var node in s_founders)
        {
            var status = await workspace[node].CallAsync("maintenance/status");
            if (status["leader"]?.ToString() == status["header"]!["member_id"]!.ToString()) return node;
        }

        throw new InvalidOperationException("The cluster has lost its leader. Try again on an idle machine.");
    }

    private async Task ResetAsync(int node)
    {
        await workspace.StopAsync(node);
        await workspace.RunAsync("reset", "-c", $"n{node}.conf", "--yes");
        await workspace.StartAsync(node);
    }

    private async Task AddMembersAsync()
    {
        string[] endpoints = ["--endpoints", Ports.Client(1)];
        await workspace.RunAsync(["member", "add", $"n{Joiner}={Ports.Peer(Joiner)},{Ports.Client(Joiner)}", .. endpoints]);
        await workspace.StartWithAsync(Joiner, "", "--join", Ports.Client(1));
        await Wait.UntilAsync(
            async () => !(await Transcript.RecordAsync(workspace[1], ["members"])).Contains("learner", StringComparison.Ordinal),
            "all members vote");
        await workspace.RunAsync(["member", "add", $"n{Learner}={Ports.Peer(Learner)},{Ports.Client(Learner)}", "--learner", .. endpoints]);
    }

    private async Task RecordClusterAsync()
    {
        string[] answers = [];
        await Wait.UntilAsync(
            async () =>
            {
                answers = await Task.WhenAll(s_voters.Select(node => Transcript.RecordAsync(workspace[node], _questions)));
                return answers.Distinct().Count() == 1;
            },
            "all members give the same answers");
        await workspace.StopAsync(s_voters);
        examples.Add("cluster", answers[0], workspace.Root, [.. s_voters.Select(node => $"n{node}.conf"), "data"]);
    }

    private async Task RecordSoloAsync(int node)
    {
        await workspace.RunAsync("solo", "-c", $"n{node}.conf", "--yes");
        await workspace.StartAsync(node);
        await Workload.PutAsync(workspace[node], "solo", "written in the new era");
        var expected = await Transcript.RecordAsync(workspace[node], _questions);
        await workspace.StopAsync(node);
        examples.Add("solo", expected, workspace.Root, $"n{node}.conf", $"data/n{node}");
    }
}
