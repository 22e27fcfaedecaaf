using System.Globalization;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Samples;

/// <summary>The processes of a sample, and their working directory.</summary>
internal sealed class SampleProcesses : IAsyncDisposable
{
    private readonly List<CliProcess> _processes = [];

    public ScratchFolder Folder { get; } = new();

    public static string DescribeCluster(int count)
    {
        var basePort = FreePorts.BasePort();
        return ClusterSettings.Format("samples", Enumerable.Range(1, count)
            .Select(i => new MemberContact($"n{i}", FreePorts.Peer(basePort, i), FreePorts.Client(basePort, i))));
    }

    public CliProcess Start(string program, params string[] arguments)
    {
        _processes.Add(CliProcess.StartLibrary(program, Folder.Path, arguments));
        return _processes[^1];
    }

    /// <summary>Starts a sample that embeds a node as n1, n2 and n3.</summary>
    public CliProcess[] StartThree(string program, string settings, params string[] arguments)
    {
        var file = Folder.Write("cluster.conf", DescribeCluster(3) + settings);
        return [.. Enumerable.Range(1, 3).Select(i => Start(
            program,
            [$"--cluster={file}", $"--actorquorum:node:name=n{i}", $"--actorquorum:node:data-dir={Folder.Path}/n{i}", .. arguments]))];
    }

    /// <summary>Kills the active worker, and checks that another takes over. No two workers may work in the same term.</summary>
    /// <param name="program">The sample.</param>
    /// <param name="work">The pattern of a line that reports work. Its group is the term.</param>
    public async Task ShouldWorkOnTheLeaderOnlyAsync(string program, string work)
    {
        var workers = StartThree(program, "actorquorum.election.timeout = 1s");
        await Poll.UntilAsync("a worker is active", () => workers.Any(worker => GetTerms(worker).Length > 0), ToString);
        var first = workers.First(worker => GetTerms(worker).Length > 0);

        first.Kill();

        await first.WaitForExitAsync();
        var last = GetTerms(first).Max();
        await Poll.UntilAsync("another worker takes over", () => workers.SelectMany(GetTerms).Max() > last, ToString);
        workers.SelectMany(GetTerms).CountBy(term => term).Where(term => term.Value > 1).ShouldBeEmpty(ToString());

        long[] GetTerms(CliProcess worker) => [.. Regex.Matches(worker.Output, work)
            .Select(line => long.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture)).Distinct()];
    }

    public override string ToString() => string.Join('\n', _processes);

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes) await process.DisposeAsync();
        Folder.Dispose();
    }
}
