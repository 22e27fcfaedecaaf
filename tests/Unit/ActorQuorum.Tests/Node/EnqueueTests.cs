using ActorQuorum.Platform;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Node;

[Trait("Row", "CO-2")]
public sealed class EnqueueTests
{
    [Fact]
    public async Task Any_member_accepts_a_command_and_returns_its_result()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, AddAppender);
        foreach (var (node, expected) in cluster.Nodes.Zip(["x", "xx", "xxx"]))
            (await node.EnqueueAsync("append", "x").InTime()).ToString().ShouldBe(expected);
        foreach (var node in cluster.Nodes) (await node.Store.GetAsync("text"))!.Value.ToString().ShouldBe("xxx");
    }

    [Fact]
    public async Task Concurrent_commands_are_applied_one_at_a_time()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, AddAppender, electionTimeout: Leadership.SteadyTimeout);
        var answers = await Task.WhenAll(
            cluster.Nodes.SelectMany(node => Enumerable.Range(0, 20).Select(_ => node.EnqueueAsync("append", "x")))).InTime();
        answers.Select(answer => answer.Length).Order().ShouldBe(Enumerable.Range(1, 60));
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_unknown_processor_gives_the_same_error_on_every_member()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, AddAppender, electionTimeout: Leadership.SteadyTimeout);
        var leader = (await cluster.LeaderAsync()).Status.Self.Name;

        var (error, message) = await GetCommonErrorAsync(cluster, "unheard-of");
        (error, message).ShouldBe((
            QuorumError.UnknownProcessor,
            $"the leader {leader} has no processor 'unheard-of': add it on every member before you send commands to it"));
        (await cluster["n1"].EnqueueAsync("append", "on").InTime()).ToString().ShouldBe("on");
    }

    [Fact]
    public async Task An_exception_in_a_processor_gives_the_same_error_on_every_member()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, AddAppender);
        var errors = new List<QuorumException>();
        foreach (var node in cluster.Nodes)
            errors.Add(await Should.ThrowAsync<QuorumException>(() => node.EnqueueAsync("append", "!").InTime()));

        errors.Select(error => (error.Error, error.Message)).Distinct().ShouldHaveSingleItem().Error.ShouldBe(QuorumError.ProcessorFailed);
        foreach (var node in cluster.Nodes)
        {
            (await node.Store.GetAsync("text").InTime()).ShouldBeNull();
            node.Completion.IsCompleted.ShouldBeFalse();
        }

        (await cluster["n2"].EnqueueAsync("append", "on").InTime()).ToString().ShouldBe("on");
    }

    [Fact]
    public async Task A_command_that_the_leader_does_not_know_is_not_logged()
    {
        // Only one follower will have the processor.
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        var name = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        await cluster[name].StopAsync();
        await cluster.StartAsync(name, AddAppender);

        var error = await Should.ThrowAsync<QuorumException>(() => cluster[name].EnqueueAsync("append", "x").InTime());

        error.Error.ShouldBe(QuorumError.UnknownProcessor);
        (await leader.Store.PutAsync("k", "v").InTime()).ShouldBeGreaterThan(1);
        foreach (var node in cluster.Nodes) node.Completion.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_returning_member_with_an_old_build_gets_the_writes_of_a_processor()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, AddAppender, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        var old = cluster.Nodes.First(node => node != leader).Status.Self.Name;
        await Eventually.ShouldBeAsync(() => leader.Status.FeatureLevel >= FeatureLevel.Outcomes, "the level rises");
        await cluster[old].StopAsync();
        (await leader.EnqueueAsync("append", "x").InTime()).ToString().ShouldBe("x");

        var outdatedNode = await cluster.StartAsync(old);

        (await outdatedNode.Store.GetAsync("text").InTime())!.Value.ToString().ShouldBe("x");
    }

    [Fact]
    public async Task A_handler_that_runs_out_of_stack_fails_only_its_command()
    {
        await using var cluster = await InMemoryCluster.StartAsync(
            1, builder => builder.AddProcessor("starve", (_, _) => throw new InsufficientExecutionStackException()));

        var error = await Should.ThrowAsync<QuorumException>(() => cluster["n1"].EnqueueAsync("starve").InTime());

        error.Error.ShouldBe(QuorumError.ProcessorFailed);
        (await cluster["n1"].Store.PutAsync("k", "v").InTime()).ShouldBe(2);
    }

    [Fact]
    public async Task A_handler_that_hangs_does_not_keep_its_node_from_stopping()
    {
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var result = new TaskCompletionSource<Bytes>();
        await using var cluster = await InMemoryCluster.StartAsync(1, builder => builder.AddProcessor("hang", (_, _) =>
        {
            entered.TrySetResult();
            return result.Task.Result;
        }));
        var call = cluster["n1"].EnqueueAsync("hang");
        await entered.Task.InTime();

        await cluster["n1"].StopAsync().InTime();

        await Should.ThrowAsync<QuorumException>(call.InTime());
        result.SetResult(default);
    }

    [Theory]
    [InlineData("")]
    [InlineData("with space")]
    [InlineData("a-name-that-is-much-too-long-to-stand-in-a-log-line-as-it-is-12345")]
    public async Task An_invalid_name_is_an_argument_error(string name)
    {
        await using var cluster = await InMemoryCluster.StartAsync(1, AddAppender);
        var error = await Should.ThrowAsync<ArgumentException>(() => cluster["n1"].EnqueueAsync(name));
        (error.ParamName, error.Message.Contains("1 to 64 letters", StringComparison.Ordinal)).ShouldBe(("name", true));
        await Should.ThrowAsync<ArgumentNullException>(() => cluster["n1"].EnqueueAsync(null!));
    }

    [Fact]
    public async Task A_command_cancelled_while_it_waits_for_a_leader_has_no_effect()
    {
        await using var cluster = new InMemoryCluster(3);
        var loneNode = await cluster.StartAsync("n1", AddAppender);
        using var cancellation = new CancellationTokenSource();
        var request = loneNode.EnqueueAsync("append", "given up", cancellation.Token);
        await Eventually.ShouldBeAsync(
            async () => (await Retry.WhileAsync(() => loneNode.InspectAsync(), QuorumError.TimedOut))
                .Queues.Single(queue => queue.Name == "requests leaderless").Length == 1,
            "the command waits for a leader");
        await cancellation.CancelAsync();

        await Should.ThrowAsync<OperationCanceledException>(() => request.InTime());

        await Should.ThrowAsync<OperationCanceledException>(() => loneNode.EnqueueAsync("append", "not begun", cancellation.Token));
        foreach (var name in new[] { "n2", "n3" }) await cluster.StartAsync(name, AddAppender);
        (await loneNode.EnqueueAsync("append", "x").InTime()).ToString().ShouldBe("x");
    }

    [Fact]
    public async Task A_processor_that_calls_its_own_node_fails_immediately()
    {
        QuorumNode? captured = null;
        var calls = 0;
        await using var cluster = await InMemoryCluster.StartAsync(1, builder => builder
            .AddProcessor("nested", (_, _) => captured!.EnqueueAsync("nested", $"{++calls}").GetAwaiter().GetResult())
            .AddProcessor("reading", (_, _) => captured!.Store.GetAsync("k").GetAwaiter().GetResult()!.Value));
        captured = await cluster.LeaderAsync();

        foreach (var name in new[] { "nested", "reading" })
            (await Should.ThrowAsync<QuorumException>(() => captured.EnqueueAsync(name).InTime()))
                .Error.ShouldBe(QuorumError.ProcessorFailed);

        (await captured.Store.PutAsync("k", "v").InTime()).ShouldBe(2);
        calls.ShouldBe(1, "the nested command never reached the log");
    }

    [Fact]
    public async Task A_payload_over_the_limit_is_refused_before_it_is_copied()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1, AddAppender);
        (await Should.ThrowAsync<QuorumException>(() => cluster["n1"].EnqueueAsync("append", new byte[2 << 20])))
            .Error.ShouldBe(QuorumError.TooLarge);
    }

    [Fact]
    public async Task The_store_contains_the_writes_of_commands()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1, builder => builder.AddProcessor("fill", (store, payload) =>
        {
            for (var i = 0; i < 10; i++) store.Put($"item/{i}", payload);
            return default;
        }));
        (await cluster["n1"].EnqueueAsync("fill", "same").InTime()).IsEmpty.ShouldBeTrue();
        var page = await cluster["n1"].Store.RangeAsync(StoreRange.StartingWith("item/"), limit: 3);
        (page.Count, page.IsMore, page.Entries.Count).ShouldBe((10, true, 3));
        page.Entries.ShouldAllBe(entry => entry.ModRevision == 2 && entry.Value == "same");
    }

    /// <summary>Sends a command to every member, and checks that all fail with the same error.</summary>
    private static async Task<(QuorumError Error, string Message)> GetCommonErrorAsync(InMemoryCluster cluster, string processor)
    {
        var errors = await Task.WhenAll(
            cluster.Nodes.Select(node => Should.ThrowAsync<QuorumException>(() => node.EnqueueAsync(processor, "x").InTime())));
        return errors.Select(error => (error.Error, error.Message)).Distinct().ShouldHaveSingleItem();
    }

    private static void AddAppender(QuorumBuilder builder) => builder.AddProcessor("append", (store, payload) =>
    {
        store.Put("text", (store.Get("text")?.ToString() ?? "") + payload);
        if (payload == "!") throw new InvalidOperationException("as it was told, on " + Environment.CurrentManagedThreadId);
        return store.Get("text")!.Value;
    });
}
