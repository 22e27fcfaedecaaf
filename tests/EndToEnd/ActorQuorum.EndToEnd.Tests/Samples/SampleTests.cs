using System.Globalization;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Samples;

/// <summary>Runs each sample as described in its header comment.</summary>
public sealed class SampleTests : IAsyncLifetime
{
    /// <summary>A command is refused if a starting member does not name its processors within an election timeout.</summary>
    private const string PatientNodes = RealCluster.SteadyLeader + "actorquorum.limits.request-timeout = 50s";

    private SampleProcesses Programs { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Programs.DisposeAsync();

    [Fact]
    [Trait("Row", "CO-7")]
    public async Task Three_nodes_in_one_process()
    {
        var sample = Programs.Start("ThreeNodesInOneProcess");
        (await sample.WaitForExitAsync()).ShouldBe(0, sample.ToString());
        var lines = sample.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        lines.Length.ShouldBe(4, sample.ToString());
        lines[..3].ShouldBe(["n1 reads hello", "n2 reads hello", "n3 reads hello"]);
        lines[3].ShouldMatch("^n[123] has stopped, n[123] is the leader, the greeting is hello$");
    }

    [Fact]
    public async Task A_growing_journal()
    {
        var sample = Programs.Start("GrowingJournal");
        (await sample.WaitForExitAsync(TimeSpan.FromMinutes(3))).ShouldBe(0, sample.ToString());
        sample.Output.ShouldContain("first has 341 slices\nsecond has 342 slices\nthird has 341 slices\n");
        sample.Output.ShouldContain("The accounts have stored 2000, and the workers have counted 2000.");
    }

    [Fact]
    [Trait("Row", "CO-2")]
    public async Task A_replicated_counter()
    {
        var file = Programs.Folder.Write("cluster.conf", SampleProcesses.DescribeCluster(3) + PatientNodes);
        CliProcess[] counters = [.. Enumerable.Range(1, 3).Select(i => Programs.Start("ReplicatedCounter", file, $"n{i}"))];
        foreach (var counter in counters) await counter.WaitForOutputAsync("Type numbers");
        foreach (var (counter, sum) in counters.Zip([5, 10, 15]))
        {
            counter.Type("5");
            await counter.WaitForOutputAsync($"the sum is {sum}");
        }

        counters[1].Type("five");
        await counters[1].WaitForOutputAsync("ProcessorFailed: actorquorum: the processor 'add' refused: 'five' is not a number");
        counters[2].Type("-15");
        await counters[2].WaitForOutputAsync("the sum is 0");
        foreach (var counter in counters) counter.CloseInput();
        foreach (var counter in counters) (await counter.WaitForExitAsync()).ShouldBe(0, counter.ToString());
    }

    [Fact]
    [Trait("Row", "CO-2")]
    public async Task A_replicated_counter_whose_handler_changes_under_writes()
    {
        var shipped = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "config", "cluster.conf"));
        var file = Programs.Folder.Write("cluster.conf", shipped + SampleProcesses.DescribeCluster(3) + PatientNodes);
        CliProcess[] counters = [.. Enumerable.Range(1, 3).Select(i => Programs.Start("ReplicatedCounter", file, $"n{i}"))];
        var sum = 0;
        (await AddAsync(counters[0], "1,000")).ShouldBeFalse();

        for (var at = 0; at < counters.Length; at++)
        {
            var restart = RestartAsync(at);
            while (!restart.IsCompleted)
            {
                await AddAsync(counters[(at + 1) % 3], "1");
                await AddAsync(counters[(at + 2) % 3], "1,000");
            }

            await restart;
            (await AddAsync(counters[at], "1")).ShouldBeTrue();
        }

        foreach (var counter in counters) (await AddAsync(counter, "1,000")).ShouldBeTrue();

        async Task RestartAsync(int at)
        {
            counters[at].CloseInput();
            await counters[at].WaitForExitAsync();
            counters[at] = Programs.Start("ReplicatedCounter", file, $"n{at + 1}", "v2");
            await counters[at].WaitForOutputAsync("Type numbers");
        }

        // Returns false if the command had no effect. Each answer must be the sum of all numbers that were accepted.
        async Task<bool> AddAsync(CliProcess counter, string number)
        {
            await counter.WaitForOutputAsync("Type numbers");
            var printed = counter.Output.Length;
            counter.Type(number);
            await Poll.UntilAsync("the counter answers", () => counter.Output.Length > printed, counter.ToString);
            var answer = counter.Output[printed..].Trim();
            if (answer.Split(':')[0] is nameof(QuorumError.ProcessorFailed) or nameof(QuorumError.UnknownProcessor)) return false;
            sum += int.Parse(number, NumberStyles.AllowThousands, CultureInfo.InvariantCulture);
            answer.ShouldBe($"the sum is {sum}");
            return true;
        }
    }

    [Fact]
    public Task A_worker_that_runs_on_the_leader_only() =>
        Programs.ShouldWorkOnTheLeaderOnlyAsync("LeaderOnlyWorker", @", counted by n\d in term (\d+)");

    [Fact]
    public async Task A_job_queue()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var worker = Programs.Start("JobQueue", cluster.Endpoints);
        var producer = Programs.Start("JobQueue", cluster.Endpoints, "essay-1", "to be or not to be");

        await worker.WaitForOutputAsync("counting the words of 'to be or not to be'");

        using var client = new QuorumClient(cluster.Endpoints);
        await Eventually.ShouldBeAsync(
            async () => $"{(await client.Store.GetAsync("results/essay-1"))?.Value}" == """{"Words":6}""", "the result is stored");
        (await producer.WaitForExitAsync()).ShouldBe(0, producer.ToString());
    }

    [Fact]
    public async Task A_lock_whose_holder_was_paused()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var first = Programs.Start("FencedLock", cluster.Endpoints);
        await first.WaitForOutputAsync("writing with token");
        var second = Programs.Start("FencedLock", cluster.Endpoints);
        Signals.Send(first.Id, Signals.Stop);
        await second.WaitForOutputAsync("writing with token");

        Signals.Send(first.Id, Signals.Continue);

        (await first.WaitForExitAsync()).ShouldBe(0, first.ToString());
        first.Output.ShouldContain("was refused: there is a newer holder");
        second.HasExited.ShouldBeFalse();
    }

    [Fact]
    [Trait("Length", "long")]
    public async Task An_Akka_cluster_that_survives_a_partition()
    {
        // Run the sample from its own output directory. The test directory omits assemblies that ship with ASP.NET Core.
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(Repository.Root, "samples", "AkkaCluster", "bin", output.Parent!.Name, output.Name, "AkkaCluster");
        var nodes = Programs.StartThree(program, "", $"--akka-ports={FreePorts.BasePort()}");
        foreach (var node in nodes) await node.WaitForOutputAsync("sees 3 members");
        await Poll.UntilAsync("billing runs", () => nodes.Max(GetToken) > 0, Programs.ToString);

        // An election may already have moved it.
        var (first, token) = nodes.Select(node => (node, Token: GetToken(node))).MaxBy(each => each.Token);
        CliProcess[] others = [.. nodes.Where(node => node != first)];

        // To the other nodes, a paused process looks like a network partition.
        Signals.Send(first.Id, Signals.Stop);
        await Poll.UntilAsync("billing runs on another node", () => others.Max(GetToken) > token, Programs.ToString);
        foreach (var node in others) await node.WaitForOutputAsync("sees 2 members");
    }

    [Fact]
    public async Task The_embedded_node_of_the_readme()
    {
        var code = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "samples", "QuickStart", "Program.cs"));
        var readme = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "README.md"));
        readme.ShouldContain($"```csharp\n{code}```", Case.Sensitive);

        var sample = Programs.Start("QuickStart");
        (await sample.WaitForExitAsync()).ShouldBe(0, sample.ToString());
        sample.Output.Trim().ShouldBe("The report is done, and the leader is n1.");
    }

    private static long GetToken(CliProcess node) => node.Output.Split('\n')
        .Where(line => line.StartsWith("billing runs", StringComparison.Ordinal))
        .Select(line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture)).LastOrDefault();
}
