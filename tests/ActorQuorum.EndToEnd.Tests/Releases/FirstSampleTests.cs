using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Runs the samples of the first release on today's libraries.</summary>
public sealed class FirstSampleTests(FirstSamples samples) : IClassFixture<FirstSamples>, IAsyncLifetime, IAsyncDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly List<CliProcess> _processes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes) await process.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public void Obsolete_API_is_a_warning_that_names_the_replacement() =>
        samples.BuildOutput.ShouldContain("warning AQ0100: 'MemberOptions' is obsolete: 'Use MemberContact.'");

    [Fact]
    public async Task Ten_lines()
    {
        Directory.CreateDirectory(Path.Combine(_folder.Path, "config"));
        _folder.Write("config/n1.conf", DescribeCluster(1) + "actorquorum.node.name = n1");

        var sample = Start("TenLines");

        await sample.WaitForOutputAsync("n1 leads");
        sample.Output.ShouldMatch(@"^once, on every member\. \s+Leader of term \d+, n1 leads");
    }

    [Fact]
    public async Task A_replicated_counter()
    {
        var counter = Start("ReplicatedCounter", _folder.Write("cluster.conf", DescribeCluster(1)), "n1");

        foreach (var line in (string[])["5", "five", "7"]) counter.Type(line);
        counter.CloseInput();

        (await counter.WaitForExitAsync()).ShouldBe(0, counter.ToString());
        counter.Output.ShouldMatch(@"the sum is 5\s+ProcessorFailed: .*'five' is no number\s+the sum is 12");
    }

    [Fact]
    public async Task A_worker_that_runs_on_the_leader_only()
    {
        var file = _folder.Write("cluster.conf", DescribeCluster(3) + RealCluster.SteadyLeader);
        CliProcess[] workers =
            [.. Enumerable.Range(1, 3).Select(i => Start("LeaderOnlyWorker", $"--cluster={file}", $"--actorquorum:node:name=n{i}"))];
        string Describe() => string.Join('\n', workers.AsEnumerable());
        await Eventually.HoldsAsync("a worker is active", () => workers.Any(HasWorked), Describe);
        var first = workers.Single(HasWorked);

        first.Kill();

        await Eventually.HoldsAsync("another worker takes over", () => workers.Count(HasWorked) == 2, Describe);
    }

    [Fact]
    public async Task Three_nodes_in_one_process_over_their_own_transport()
    {
        var sample = Start("ThreeNodesInOneProcess");

        (await sample.WaitForExitAsync()).ShouldBe(0, sample.ToString());
        sample.Output.ShouldMatch(@"^n3 reads hello\s+n[123] led and has stopped\s+another leads, the greeting is hello\s*$");
    }

    private static bool HasWorked(CliProcess worker) => worker.HasPrinted(" works, term ");

    private static string DescribeCluster(int count)
    {
        var basePort = FreePorts.BasePort();
        var members = Enumerable.Range(1, count).Select(i =>
            $"n{i} {{ peer = \"{FreePorts.Peer(basePort, i)}\", client = \"{FreePorts.Client(basePort, i)}\" }}");
        return $"actorquorum.cluster {{ id = samples, members {{ {string.Join(", ", members)} }} }}\n";
    }

    private CliProcess Start(string sample, params string[] arguments)
    {
        _processes.Add(CliProcess.StartLibrary(samples.GetProgram(sample), _folder.Path, arguments));
        return _processes[^1];
    }
}
