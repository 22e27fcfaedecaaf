using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Locks;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary><c>aq lock</c> and <c>aq elect</c>.</summary>
public sealed class LockTests(OneNode server) : IClassFixture<OneNode>
{
    private readonly RealCluster _cluster = server.Cluster;

    [Fact]
    public async Task Commands_under_one_lock_run_sequentially_with_increasing_tokens()
    {
        using var folder = new ScratchFolder();
        var notes = folder.Write("notes", "");
        var script = $"echo begin $ACTORQUORUM_LOCK $ACTORQUORUM_LOCK_TOKEN >> '{notes}'; sleep 0.2; echo end >> '{notes}'";

        var results = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => CliProcess.RunAsync(Lock("order", "--", "sh", "-c", script))));

        foreach (var process in results) process.ExitCode.ShouldBe(0, process.ToString());
        var lines = await File.ReadAllLinesAsync(notes);
        lines.Select(line => line.Split(' ')[0]).ShouldBe(Enumerable.Repeat(new[] { "begin", "end" }, 4).SelectMany(pair => pair));
        var tokens = lines.Where(line => line.StartsWith("begin order ", StringComparison.Ordinal))
            .Select(line => int.Parse(line.Split(' ')[2], null))
            .ToArray();
        tokens.ShouldBe(tokens.Order().Distinct());
        tokens.Length.ShouldBe(4);
    }

    [Fact]
    public async Task Lock_returns_the_exit_code_of_the_command()
    {
        (await CliProcess.RunAsync(Lock("code", "--", "sh", "-c", "exit 7"))).ExitCode.ShouldBe(7);

        var missing = await CliProcess.RunAsync(Lock("code", "--", "no-such-command"));
        missing.ExitCode.ShouldBe(127);
        missing.Errors.ShouldStartWith("aq: cannot run no-such-command: ");
    }

    [Fact]
    public async Task The_shortest_wait_acquires_a_free_lock()
    {
        var process = await CliProcess.RunAsync(Lock("unused", "--wait", "1ms", "--", "true"));

        process.ExitCode.ShouldBe(0, process.ToString());
    }

    [Fact]
    public async Task A_broken_pipe_ends_the_command()
    {
        var process = await CliProcess.RunAsync(Lock("pipe", "--", "sh", "-c", "kill -PIPE $$"));

        process.ExitCode.ShouldBe(128 + 13, process.ToString());
    }

    [Fact]
    public async Task A_signal_reaches_the_command()
    {
        await using var process = Lock(
            "signal", "--", "sh", "-c", "trap 'echo got it; exit 5' TERM; echo ready; while :; do sleep 0.05; done");
        await process.WaitForOutputAsync("ready");

        Signals.Send(process.Id, Signals.Terminate);

        (await process.WaitForExitAsync()).ShouldBe(5, process.ToString());
        process.Output.ShouldContain("got it");
    }

    [Fact]
    public async Task A_waiting_client_names_the_holder_and_gets_the_lock_when_it_stops()
    {
        await using var holder = Lock("free");
        await holder.WaitForOutputAsync("free/");
        holder.Output.ShouldMatch(@"^free/[0-9a-f]+(\s|$)");
        var late = await CliProcess.RunAsync(Lock("free", "--wait", "300ms", "--", "true"));
        (late.ExitCode, late.Errors).ShouldBe((1, "aq: another client holds the lock free"));
        await using var second = Lock("free", "--", "true");
        await second.WaitForOutputAsync("aq: waiting for the lock free, held by free/");
        await second.WaitForOutputAsync($" ({Environment.MachineName}, process {holder.Id})");

        Signals.Send(holder.Id, Signals.Interrupt);

        (await holder.WaitForExitAsync()).ShouldBe(0, holder.ToString());
        (await second.WaitForExitAsync()).ShouldBe(0, second.ToString());
    }

    [Fact]
    public async Task A_data_key_does_not_block_a_lock()
    {
        await _cluster.Nodes[0].PutAsync("orders/1", "1");
        (await CliProcess.RunAsync(Lock("orders", "--wait", "30s", "--", "true"))).ExitCode.ShouldBe(0);
    }

    [Fact]
    public async Task Acquiring_the_lock_is_not_delayed_by_a_slow_wait_reason_lookup()
    {
        await using var holder = Lock("slow");
        await holder.WaitForOutputAsync("slow/");
        await using var silent = BrokenServer.Silent();
        using var hung = new EtcdClient([silent.Address], TimeSpan.FromHours(1));
        await using var session = new LeaseSession(
            new([_cluster.Endpoints], TimeSpan.FromMinutes(1)), new() { TimeToLive = TimeSpan.FromMinutes(1) }, "the lock slow")
        {
            Holders = hung.Store(),
        };
        var acquisition = session.AcquireAsync(Keyspace.Default, "slow", Timeout.InfiniteTimeSpan);
        await Poll.UntilAsync("the client looks up the wait reason", () => hung.Endpoints[0].Link.Channel.HasEverConnected, () => "");

        Signals.Send(holder.Id, Signals.Interrupt);

        (await acquisition.WaitAsync(TimeSpan.FromMinutes(2))).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(QuorumError.Overloaded, Timeout.Infinite, 3)]
    [InlineData(QuorumError.Overloaded, 0, 1)]
    [InlineData(QuorumError.Refused, Timeout.Infinite, 1)]
    public async Task Only_a_busy_cluster_is_asked_again_and_only_within_the_wait(QuorumError error, int waitMilliseconds, int expected)
    {
        await using var session = new LeaseSession(new([_cluster.Endpoints], TimeSpan.FromMinutes(1)), new(), "the lock busy");
        var attempts = 0;

        var failure = await Record.ExceptionAsync(() => session.RetryWhileBusyAsync(
            () => ++attempts < 3 ? throw new QuorumException(error, "") : Task.FromResult(0), TimeSpan.FromMilliseconds(waitMilliseconds)));

        (attempts, failure is null).ShouldBe((expected, expected == 3));
    }

    [Fact]
    public async Task A_command_is_terminated_when_its_lock_is_lost()
    {
        await using var cluster = new RealCluster(3);
        await cluster.StartAsync();
        await using var process = CliProcess.Start(
            "lock", "lost", "--ttl", "8s", "--endpoints", cluster.Endpoints, "--", "sh", "-c", "sleep 300 >/dev/null 2>&1 & echo $!; wait");
        await Poll.UntilAsync("the command runs", () => process.Output.Length > 0, process.ToString);

        foreach (var node in cluster.Nodes.Take(2)) await node.KillAsync();

        (await process.WaitForExitAsync()).ShouldBe(1, process.ToString());
        process.Errors.ShouldStartWith("aq: lost the lock lost: ");
        Directory.Exists($"/proc/{process.Output.Trim()}").ShouldBeFalse("the child of the command has exited");
    }

    [Fact]
    public async Task An_observer_sees_each_leader_of_an_election()
    {
        await using var observer = CliProcess.Start("elect", "boss", "--endpoints", _cluster.Endpoints);
        await using var one = CliProcess.Start("elect", "boss", "one", "--endpoints", _cluster.Endpoints);
        await one.WaitForOutputAsync("one");
        await using var two = CliProcess.Start("elect", "boss", "two", "--endpoints", _cluster.Endpoints);
        await observer.WaitForOutputAsync("one");

        Signals.Send(one.Id, Signals.Terminate);

        await two.WaitForOutputAsync("two");
        await observer.WaitForOutputAsync("two");
        observer.Output.Split('\n').Where(line => line is "one" or "two").ShouldBe(["one", "two"]);
    }

    private CliProcess Lock(string name, params IEnumerable<string> words) =>
        CliProcess.Start(["lock", "--endpoints", _cluster.Endpoints, name, .. words]);
}
