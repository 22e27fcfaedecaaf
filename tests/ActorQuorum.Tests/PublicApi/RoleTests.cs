using System.Collections.Concurrent;

namespace ActorQuorum.Tests.PublicApi;

public sealed class RoleTests
{
    [Fact]
    public async Task A_reader_gets_the_current_role_first()
    {
        await using var cluster = await OwnCluster.StartAsync(3);
        await Leadership.CheckAsync(cluster.Nodes, async leader =>
        {
            foreach (var node in cluster.Nodes)
            {
                await foreach (var part in node.RoleChanges())
                {
                    (part.Leader, part.Term).ShouldBe((leader.Status.Self, leader.Status.Term));
                    part.IsLeader.ShouldBe(node == leader);
                    break;
                }
            }
        });
    }

    [Fact]
    public async Task A_slow_reader_always_gets_the_latest_role()
    {
        await using var cluster = await OwnCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        var watched = cluster.Nodes.First(node => node != leader);
        await using var parts = watched.RoleChanges().GetAsyncEnumerator();
        (await parts.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();

        // The leader changes three times before the next read.
        for (var i = 0; i < 3; i++)
        {
            var led = await cluster.LeaderAsync();
            var term = led.Status.Term;
            await led.HandOverAsync(TimeSpan.FromSeconds(20));
            await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.Term > term), "a new term has started");
        }

        var latest = await cluster.LeaderAsync();
        var term2 = latest.Status.Term;
        (await parts.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();

        // Yet another leader may have been elected meanwhile.
        parts.Current.Term.ShouldBeGreaterThanOrEqualTo(term2);
        if (parts.Current.Term == term2) parts.Current.Leader.ShouldBe(latest.Status.Self);
    }

    [Fact]
    public async Task The_role_stream_completes_when_the_node_stops_and_a_stopped_node_is_not_the_leader()
    {
        await using var cluster = await OwnCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        var seen = new List<NodeRole>();
        var begun = new TaskCompletionSource();
        var reading = Task.Run(async () =>
        {
            await foreach (var part in node.RoleChanges())
            {
                seen.Add(part);
                begun.TrySetResult();
            }
        });
        await begun.Task.InTime();
        await node.StopAsync();
        await reading.InTime();
        seen.ShouldHaveSingleItem().IsLeader.ShouldBeTrue();
        (node.Role, node.Leader).ShouldBe((Role.Follower, null));
    }

    [Fact]
    public async Task A_reader_can_cancel()
    {
        await using var cluster = await OwnCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        using var timeout = new CancellationTokenSource();
        await Should.ThrowAsync<OperationCanceledException>(async () =>
        {
            await foreach (var part in node.RoleChanges(timeout.Token)) await timeout.CancelAsync();
        });
    }

    [Fact]
    public async Task Leader_work_runs_on_one_member_and_moves_with_the_leadership()
    {
        await using var cluster = await OwnCluster.StartAsync(3);
        var begun = new ConcurrentQueue<string>();
        var ended = new ConcurrentQueue<string>();
        using var enough = new CancellationTokenSource();
        Task[] workers =
        [
            .. cluster.Nodes.Select(node => node.WhileLeadingAsync(
                async (part, leading) =>
                {
                    part.IsLeader.ShouldBeTrue();
                    begun.Enqueue(node.Status.Self.Name);
                    var over = new TaskCompletionSource();
                    using var told = leading.Register(over.SetResult);
                    await over.Task;
                    ended.Enqueue(node.Status.Self.Name);
                    leading.ThrowIfCancellationRequested();
                },
                enough.Token)),
        ];
        QuorumNode first = null!;
        await Eventually.ShouldBeAsync(
            () => begun.Count == ended.Count + 1 && (first = cluster[begun.Last()]).IsLeader, "only the leader runs the work");

        await first.StopAsync();
        await Eventually.ShouldBeAsync(
            () => begun.Last() != first.Status.Self.Name && ended.Contains(first.Status.Self.Name),
            "the work moves to the new leader");

        await enough.CancelAsync();
        await Task.WhenAll(workers).InTime();
        ended.Count.ShouldBe(begun.Count);
    }

    [Fact]
    public async Task An_exception_in_leader_work_reaches_the_caller()
    {
        await using var cluster = await OwnCluster.StartAsync(1);
        var work = cluster["n1"].WhileLeadingAsync((_, _) => throw new TimeoutException("the work failed"));
        (await Should.ThrowAsync<TimeoutException>(() => work.InTime())).Message.ShouldBe("the work failed");
    }

    [Fact]
    [Trait("Row", "CO-6")]
    public async Task A_known_leader_without_a_connection_is_reported_as_unreachable()
    {
        await using var cluster = new OwnCluster(3);
        foreach (var name in new[] { "n1", "n2", "n3" })
            await cluster.StartAsync(name, change: options => options with
            {
                Limits = options.Limits with { RequestTimeout = TimeSpan.FromMilliseconds(300) },
            });
        await Leadership.CheckAsync(cluster.Nodes, async leader =>
        {
            // The follower still receives messages from the leader, but cannot send to it.
            var follower = cluster.Nodes.First(node => node != leader);
            await cluster.CutAsync(follower, leader);
            var failure = await Record.ExceptionAsync(
                () => Retry.WhileAsync(() => follower.Store.PutAsync("k", "v"), QuorumError.NoLeader));
            cluster.Network.Heal(follower, leader);
            var error = failure.ShouldBeOfType<QuorumException>();
            error.Error.ShouldBe(QuorumError.LeaderUnreachable);
            error.Message.ShouldContain(leader.Status.Self.Name);
        });
    }

    [Fact]
    public async Task The_members_are_sorted_by_name()
    {
        await using var cluster = await OwnCluster.StartAsync(3);
        cluster["n2"].Members.Select(member => member.Name).ShouldBe(["n1", "n2", "n3"]);
    }

    /// <summary>The node gets messages from the leader before it has the log entry that attached this leader.</summary>
    [Fact]
    public async Task A_new_leader_is_reported_once_its_name_is_known()
    {
        await using var cluster = await OwnCluster.StartAsync(3);
        var first = await cluster.LeaderAsync();
        var away = cluster.Nodes.First(node => node != first);
        foreach (var other in cluster.Nodes.Where(node => node != away).ToList())
        {
            await cluster.CutAsync(away, other);
            await cluster.CutAsync(other, away);
        }

        var members = await first.AttachAsync([new("n4", "n4:1", "n4:2"), new("n5", "n5:1", "n5:2")]).InTime();
        QuorumNode[] newcomers = [await cluster.JoinAsync("n4", first, members), await cluster.JoinAsync("n5", first, members)];
        foreach (var newcomer in newcomers)
        {
            await cluster.CutAsync(away, newcomer);
            await cluster.CutAsync(newcomer, away);
        }

        await Eventually.ShouldBeAsync(
            () => first.Members.Count == 5 && first.Members.All(member => !member.IsLearner), "the new members are voters");
        MemberId[] gone = [.. cluster.Nodes.Where(node => node != away && !newcomers.Contains(node)).Select(node => node.Status.Self.Id)];
        await Retry.WhileAsync(() => newcomers[0].DetachAsync(gone), QuorumError.ChangeInProgress);

        NodeRole? last = null;
        using var enough = new CancellationTokenSource();
        var reading = Task.Run(async () =>
        {
            await foreach (var part in away.RoleChanges(enough.Token)) Volatile.Write(ref last, part);
        });

        // The isolated node now receives messages from the leader, but cannot reply yet.
        foreach (var newcomer in newcomers) cluster.Network.Heal(newcomer, away);
        await Eventually.ShouldBeAsync(
            () => newcomers.Any(newcomer => newcomer.Status.Self.Id == away.Status.Leader), "the leader is known");
        foreach (var newcomer in newcomers) cluster.Network.Heal(away, newcomer);
        await Eventually.ShouldBeAsync(() => away.Members.Count == 3 && away.Leader is not null, "the node has caught up");
        try
        {
            await Eventually.ShouldBeAsync(
                () => Volatile.Read(ref last)?.Leader == away.Leader, "the role stream also reports the leader");
        }
        finally
        {
            await enough.CancelAsync();
            await Should.ThrowAsync<OperationCanceledException>(() => reading);
        }
    }

    [Fact]
    public async Task An_exception_after_cancellation_reaches_the_caller()
    {
        var begun = new TaskCompletionSource();
        var leaderWork = new LeaderWork(
            async (_, leading) =>
            {
                var over = new TaskCompletionSource();
                await using var told = leading.Register(over.SetResult);
                begun.SetResult();
                await over.Task;
                throw new TimeoutException("the work failed");
            },
            () => TimeSpan.Zero, TimeProvider.System);
        var work = leaderWork.RunAsync(_ => Roles(begun.Task), CancellationToken.None);
        (await Should.ThrowAsync<TimeoutException>(() => work.InTime())).Message.ShouldBe("the work failed");
    }

    /// <summary>The delay gives an isolated former leader time to cancel its own work.</summary>
    [Fact]
    [Trait("Issue", "16.3")]
    public async Task Work_starts_some_time_after_the_election()
    {
        var (time, begun, ended) = (new ManualTime(), new TaskCompletionSource(), new TaskCompletionSource());
        var leaderWork = new LeaderWork(
            (_, _) =>
            {
                begun.SetResult();
                return Task.CompletedTask;
            },
            () => TimeSpan.FromSeconds(3), time);
        var work = leaderWork.RunAsync(_ => Roles(ended.Task), CancellationToken.None);
        await Eventually.ShouldBeAsync(() => time.Waiting.SequenceEqual([TimeSpan.FromSeconds(3)]), "the start delay is running");
        begun.Task.IsCompleted.ShouldBeFalse();

        time.Advance(TimeSpan.FromSeconds(3));
        await begun.Task.InTime();
        ended.SetResult();
        await work.InTime();
    }

    /// <summary>The terms of each new cluster start at 1.</summary>
    [Fact]
    [Trait("Issue", "16.3")]
    public async Task Work_starts_even_if_the_node_was_leader_of_another_cluster_in_the_same_term()
    {
        var (runs, begun) = (0, new SemaphoreSlim(0));
        var leaderWork = new LeaderWork(
            (_, _) =>
            {
                runs++;
                begun.Release();
                return Task.CompletedTask;
            },
            () => TimeSpan.Zero, TimeProvider.System);
        await leaderWork.RunAsync(_ => TwoClusters(), CancellationToken.None).InTime();
        runs.ShouldBe(2);

        async IAsyncEnumerable<NodeRole> TwoClusters()
        {
            for (var i = 0; i < 2; i++)
            {
                yield return new(Role.Leader, 1, null);
                await begun.WaitAsync(Eventually.Deadline);
                yield return new(Role.Follower, 1, null);
            }
        }
    }

    /// <summary>Reports the node as the leader until the task completes.</summary>
    private static async IAsyncEnumerable<NodeRole> Roles(Task leading)
    {
        yield return new(Role.Leader, 1, null);
        await leading;
        yield return new(Role.Follower, 2, null);
    }
}
