using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Samples;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary>Runs each sample of the last release briefly on the current libraries. <see cref="SampleTests"/> adds the faults.</summary>
public sealed class ReleasedSampleTests(ReleasedSamples samples) : IClassFixture<ReleasedSamples>, IAsyncLifetime
{
    private SampleProcesses Programs { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Programs.DisposeAsync();

    [Theory]
    [InlineData("QuickStart", "The report is done, and the leader is n1.")]
    [InlineData("ThreeNodesInOneProcess", "is the leader, the greeting is hello")]
    [InlineData("GrowingJournal", "The accounts have stored 2000, and the workers have counted 2000.")]
    public async Task A_self_contained_sample_completes(string name, string result)
    {
        var sample = Start(name);

        (await sample.WaitForExitAsync(TimeSpan.FromMinutes(3))).ShouldBe(0, sample.ToString());
        sample.Output.ShouldContain(result);
    }

    [Fact]
    public async Task The_replicated_counter_adds()
    {
        var counter = Start("ReplicatedCounter", Programs.Folder.Write("cluster.conf", SampleProcesses.DescribeCluster(1)), "n1");

        foreach (var line in (string[])["5", "7"]) counter.Type(line);

        await counter.WaitForOutputAsync("the sum is 12");
    }

    [Fact]
    public Task The_worker_runs_on_the_leader() => StartWithNode("LeaderOnlyWorker").WaitForOutputAsync("counted by n1 in term");

    [Fact]
    public Task The_Akka_cluster_runs_its_singleton() =>
        StartWithNode("AkkaCluster", $"--akka-ports={FreePorts.BasePort()}").WaitForOutputAsync("billing runs");

    [Fact]
    public async Task The_bank_accepts_a_transfer()
    {
        var url = $"http://{Loopback.FreeAddress()}";
        var bank = StartWithNode("Bank", $"--urls={url}", "--Logging:LogLevel:Microsoft.Hosting=Information");
        await bank.WaitForOutputAsync("Now listening");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        await Poll.UntilAsync(
            "the bank accepts a transfer",
            async () =>
            {
                using var response = await http.PutAsync(new Uri($"{url}/accounts/ann/transfers/rent?to=bob&amount=3"), null);
                return response.IsSuccessStatusCode;
            },
            bank.ToString);
    }

    [Fact]
    public async Task The_clients_of_a_cluster_get_their_locks()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();

        var writer = Start("FencedLock", cluster.Endpoints);
        var shop = Start("Shop", $"--urls=http://{Loopback.FreeAddress()}", $"--ConnectionStrings:quorum={cluster.Endpoints}");

        await writer.WaitForOutputAsync("writing with token");
        await shop.WaitForOutputAsync("is registered at");
        await shop.WaitForOutputAsync("a report with token");
    }

    [Fact]
    public async Task The_partition_tests_pass()
    {
        await using var tests = CliProcess.StartProgram("dotnet", "test", $"{samples.GetProgram("PartitionTests")}.dll");

        (await tests.WaitForExitAsync(TimeSpan.FromMinutes(5))).ShouldBe(0, tests.ToString());
        tests.Output.ShouldMatch("Failed: +0, Passed: +[1-9]");
    }

    private CliProcess Start(string sample, params string[] arguments) => Programs.Start(samples.GetProgram(sample), arguments);

    /// <summary>Starts a sample that embeds a node, as the only member of its cluster.</summary>
    private CliProcess StartWithNode(string sample, params string[] arguments)
    {
        var file = Programs.Folder.Write("cluster.conf", SampleProcesses.DescribeCluster(1));
        return Start(sample, [$"--cluster={file}", "--actorquorum:node:name=n1", .. arguments]);
    }
}
