using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Samples;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Runs the samples of the first release on today's libraries.</summary>
public sealed class FirstSampleTests(FirstSamples samples) : IClassFixture<FirstSamples>, IAsyncLifetime
{
    private SampleProcesses Programs { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Programs.DisposeAsync();

    [Fact]
    public void Obsolete_API_is_a_warning_that_names_the_replacement() =>
        samples.BuildOutput.ShouldContain("warning AQ0100: 'MemberOptions' is obsolete: 'Use MemberContact.'");

    [Fact]
    public async Task Ten_lines()
    {
        Directory.CreateDirectory(Path.Combine(Programs.Folder.Path, "config"));
        Programs.Folder.Write("config/n1.conf", SampleProcesses.DescribeCluster(1) + "actorquorum.node.name = n1");

        var sample = Start("TenLines");

        await sample.WaitForOutputAsync("n1 leads");
        sample.Output.ShouldMatch(@"^once, on every member\. \s+Leader of term \d+, n1 leads");
    }

    [Fact]
    public async Task A_replicated_counter()
    {
        var counter = Start("ReplicatedCounter", Programs.Folder.Write("cluster.conf", SampleProcesses.DescribeCluster(1)), "n1");

        foreach (var line in (string[])["5", "five", "7"]) counter.Type(line);
        counter.CloseInput();

        (await counter.WaitForExitAsync()).ShouldBe(0, counter.ToString());
        counter.Output.ShouldMatch(@"the sum is 5\s+ProcessorFailed: .*'five' is no number\s+the sum is 12");
    }

    [Fact]
    [Trait("Length", "medium")]
    public Task A_worker_that_runs_on_the_leader_only() =>
        Programs.ShouldWorkOnTheLeaderOnlyAsync(samples.GetProgram("LeaderOnlyWorker"), @" works, term (\d+)");

    [Fact]
    public async Task Three_nodes_in_one_process_over_their_own_transport()
    {
        var sample = Start("ThreeNodesInOneProcess");

        (await sample.WaitForExitAsync()).ShouldBe(0, sample.ToString());
        sample.Output.ShouldMatch(@"^n3 reads hello\s+n[123] led and has stopped\s+another leads, the greeting is hello\s*$");
    }

    private CliProcess Start(string sample, params string[] arguments) => Programs.Start(samples.GetProgram(sample), arguments);
}
