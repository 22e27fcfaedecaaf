using ActorQuorum.EndToEnd.Tests.Harness;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Commands;

/// <summary>Commands when an endpoint is down, silent or closes the connection.</summary>
[Collection(SharedCluster.Name)]
public sealed class BrokenEndpointTests(ThreeNodes three)
{
    private const string PutPath = "/etcdserverpb.KV/Put";
    private const string RangePath = "/etcdserverpb.KV/Range";

    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    public async Task A_stopped_or_silent_endpoint_is_skipped()
    {
        await using var silent = BrokenServer.Silent();
        var endpoints = $"127.0.0.1:1,{silent.Address},{_cluster.Endpoints}";

        (await CliAsync(endpoints, "put", "passed", "1")).ShouldBe((0, "OK", ""));
        (await CliAsync(endpoints, "get", "passed")).ShouldBe((0, "passed\n1", ""));
    }

    [Fact]
    public async Task An_endpoint_without_a_leader_is_asked_last()
    {
        // Start only one of three nodes. It responds, but has no leader and would hold a request past the client's timeout.
        await using var alone = new RealCluster(3, "actorquorum.limits.request-timeout = 1m");
        alone.Nodes[0].Start();
        await Poll.GetAsync("the only running member answers", alone.Nodes[0].StatusAsync, alone.Describe);
        var endpoints = $"{alone.Nodes[0].ClientAddress},{_cluster.Endpoints}";

        (await CliAsync(endpoints, "put", "leaderless", "1", "--timeout", "20s")).ShouldBe((0, "OK", ""));
        (await CliAsync(endpoints, "get", "leaderless", "--timeout", "20s")).ShouldBe((0, "leaderless\n1", ""));
    }

    [Theory]
    [InlineData("put k v")]
    [InlineData("get k")]
    public async Task A_request_to_a_silent_endpoint_has_no_effect(string command)
    {
        await using var silent = BrokenServer.Silent();

        var result = await CliAsync(silent.Address, [.. command.Split(' '), "--timeout", "1s"]);

        result.ExitCode.ShouldBe(3);
        result.Errors.ShouldStartWith($"aq: cannot connect: {silent.Address}: no ");
    }

    [Fact]
    public async Task A_write_whose_answers_are_all_lost_happens_once_and_has_an_unknown_outcome()
    {
        await using var proxy = BrokenServer.CuttingAfter(PutPath, _cluster.Nodes[0].ClientAddress);

        var write = await CliAsync(proxy.Address, "put", "cut", "after");

        write.ExitCode.ShouldBe(4, write.ToString());
        write.Errors.ShouldMatch($@"^aq: outcome unknown: {proxy.Address}: no response within [\d.]+ s, despite retries \(last error: ");
        write.Errors.ShouldEndWith("The write may take effect, now or later: read the key before you retry.");
        proxy.Cuts.ShouldBeGreaterThan(1);
        (await _cluster.Nodes[0].RangeAsync(new() { Key = ByteString.CopyFromUtf8("cut") })).Kvs.Sum(pair => pair.Version)
            .ShouldBeLessThanOrEqualTo(1);
    }

    [Fact]
    public async Task A_read_is_retried_at_the_next_endpoint()
    {
        // The client prefers the endpoint that responds first, so whichever proxy gets the first read is the broken one.
        BrokenServer? broken = null;
        bool IsBroken(BrokenServer proxy) => (Interlocked.CompareExchange(ref broken, proxy, null) ?? proxy) == proxy;
        await using var one = BrokenServer.CuttingAfter(RangePath, _cluster.Nodes[0].ClientAddress, IsBroken);
        await using var other = BrokenServer.CuttingAfter(RangePath, _cluster.Nodes[1].ClientAddress, IsBroken);
        await _cluster.Nodes[1].PutAsync("cut-read", "1");

        (await CliAsync($"{one.Address},{other.Address}", "get", "cut-read")).ShouldBe((0, "cut-read\n1", ""));
        (one.Cuts + other.Cuts).ShouldBePositive();
    }

    [Fact]
    public async Task A_transaction_is_retried_at_the_next_endpoint_and_happens_once()
    {
        await using var one = BrokenServer.CuttingAfter("/etcdserverpb.KV/Txn", _cluster.Nodes[0].ClientAddress);
        await using var other = BrokenServer.CuttingAfter("/etcdserverpb.KV/Txn", _cluster.Nodes[1].ClientAddress);
        var endpoints = $"{one.Address},{other.Address},{_cluster.Nodes[1].ClientAddress}";
        using var folder = new ScratchFolder();

        (await CliAsync(endpoints, "txn", folder.Write("read.txt", "\nget nothing\n"))).ShouldBe((0, "SUCCESS\n", ""));
        (await CliAsync(endpoints, "txn", folder.Write("write.txt", "\nput cut-txn 1\n"))).ExitCode.ShouldBe(0);
        (await _cluster.Nodes[0].RangeAsync(new() { Key = ByteString.CopyFromUtf8("cut-txn") })).Kvs.Single().Version.ShouldBe(1);
    }

    [Fact]
    public async Task Status_shows_why_an_endpoint_does_not_answer()
    {
        await using var silent = BrokenServer.Silent();

        var status = await CliAsync($"{_cluster.Nodes[0].ClientAddress},{silent.Address}", "status", "--timeout", "5s", "-o", "simple");
        status.ExitCode.ShouldBe(0);
        status.Output.Split('\n')[1].ShouldMatch($@"^{silent.Address}, , no response in [\d.]+ s, , , , , ,$");
    }

    [Theory]
    [InlineData("get a")]
    [InlineData("put a 1")]
    [InlineData("watch a")]
    [InlineData("elect boss")]
    [InlineData("lock a -- true")]
    public async Task The_timeout_applies_when_all_nodes_hang(string command)
    {
        await using var one = BrokenServer.Silent();
        await using var other = BrokenServer.Silent();
        var words = command.Split(" -- ");

        var result = await CliProcess.RunAsync(
        [
            .. words[0].Split(' '), "--endpoints", $"{one.Address},{other.Address}", "--timeout", "500ms",
            .. words.Skip(1).SelectMany(word => (string[])["--", word]),
        ]);

        result.ExitCode.ShouldBe(3, result.ToString());
        result.Errors.ShouldStartWith("aq: cannot connect: ");

        // Each endpoint gets a third of the timeout. With the default timeout, it would get at least a second.
        result.Errors.ShouldMatch(@"no (response|connection) in 0(\.[01]\d*)? s");
    }

    private static async Task<(int ExitCode, string Output, string Errors)> CliAsync(string endpoints, params string[] arguments)
    {
        var result = await CliProcess.RunAsync([.. arguments, "--endpoints", endpoints]);
        return (result.ExitCode, result.Output, result.Errors);
    }
}
