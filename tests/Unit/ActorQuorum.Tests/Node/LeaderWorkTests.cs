using System.Collections.Concurrent;
using ActorQuorum.Node;

namespace ActorQuorum.Tests.Node;

public sealed class LeaderWorkTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Leader_work_runs_on_one_member_and_moves_with_the_leadership()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3);
        var started = new ConcurrentQueue<string>();
        var ended = new ConcurrentQueue<string>();
        using var stop = new CancellationTokenSource();
        Task[] workers =
        [
            .. cluster.Nodes.Select(node => node.WhileLeadingAsync(
                async (role, leadership) =>
                {
                    role.IsLeader.ShouldBeTrue();
                    started.Enqueue(node.Status.Self.Name);
                    var cancelled = new TaskCompletionSource();
                    using var registration = leadership.Register(cancelled.SetResult);
                    await cancelled.Task;
                    ended.Enqueue(node.Status.Self.Name);
                    leadership.ThrowIfCancellationRequested();
                },
                stop.Token)),
        ];
        QuorumNode first = null!;
        await Eventually.ShouldBeAsync(
            () => started.Count == ended.Count + 1 && (first = cluster[started.Last()]).IsLeader, "only the leader runs the work");

        await first.StopAsync();
        await Eventually.ShouldBeAsync(
            () => started.Last() != first.Status.Self.Name && ended.Contains(first.Status.Self.Name),
            "the work moves to the new leader");

        await stop.CancelAsync();
        await Task.WhenAll(workers).InTime();
        ended.Count.ShouldBe(started.Count);
    }

    [Fact]
    public async Task An_exception_in_leader_work_reaches_the_caller()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var work = cluster["n1"].WhileLeadingAsync((_, _) => throw new TimeoutException("the work failed"));
        (await Should.ThrowAsync<TimeoutException>(() => work.InTime())).Message.ShouldBe("the work failed");
    }

    [Fact]
    public async Task An_exception_after_cancellation_reaches_the_caller()
    {
        var started = new TaskCompletionSource();
        var leaderWork = new LeaderWork(
            async (_, leadership) =>
            {
                var cancelled = new TaskCompletionSource();
                await using var registration = leadership.Register(cancelled.SetResult);
                started.SetResult();
                await cancelled.Task;
                throw new TimeoutException("the work failed");
            },
            () => TimeSpan.Zero, TimeProvider.System);
        var work = leaderWork.RunAsync(_ => RolesAsync(started.Task), CancellationToken.None);
        (await Should.ThrowAsync<TimeoutException>(() => work.InTime())).Message.ShouldBe("the work failed");
    }

    /// <summary>The delay gives an isolated former leader time to cancel its own work.</summary>
    [Fact]
    public async Task Work_starts_some_time_after_the_election()
    {
        var (time, started, ended) = (new ManualTime(), new TaskCompletionSource(), new TaskCompletionSource());
        var leaderWork = new LeaderWork(
            (_, _) =>
            {
                started.SetResult();
                return Task.CompletedTask;
            },
            () => TimeSpan.FromSeconds(3), time);
        var work = leaderWork.RunAsync(_ => RolesAsync(ended.Task), CancellationToken.None);
        await Eventually.ShouldBeAsync(() => time.Waiting.SequenceEqual([TimeSpan.FromSeconds(3)]), "the start delay is running");
        started.Task.IsCompleted.ShouldBeFalse();

        time.Advance(TimeSpan.FromSeconds(3));
        await started.Task.InTime();
        ended.SetResult();
        await work.InTime();
    }

    [Fact]
    public async Task Work_does_not_start_right_after_a_pause_during_its_delay()
    {
        var (time, delay, runs, ended) = (new ManualTime(), TimeSpan.FromSeconds(3), 0, new TaskCompletionSource());
        var work = new LeaderWork((_, _) => Task.FromResult(Interlocked.Increment(ref runs)), () => delay, time)
            .RunAsync(_ => RolesAsync(ended.Task), CancellationToken.None);
        await Eventually.ShouldBeAsync(() => time.Waiting.Contains(delay), "the start delay is running");

        time.Advance(TimeSpan.FromMinutes(1));

        await Eventually.ShouldBeAsync(() => runs > 0 || time.Waiting.Contains(delay), "the delay has ended");
        ended.SetResult();
        await work.InTime();
        runs.ShouldBe(0);
    }

    /// <summary>Terms restart at 1 in each new cluster, so a node can be the leader twice with the same term number.</summary>
    [Fact]
    public async Task Work_starts_even_if_the_node_was_leader_of_another_cluster_in_the_same_term()
    {
        var (runs, started) = (0, new SemaphoreSlim(0));
        var leaderWork = new LeaderWork(
            (_, _) =>
            {
                runs++;
                started.Release();
                return Task.CompletedTask;
            },
            () => TimeSpan.Zero, TimeProvider.System);
        await leaderWork.RunAsync(_ => TwoClustersAsync(), CancellationToken.None).InTime();
        runs.ShouldBe(2);

        async IAsyncEnumerable<NodeRole> TwoClustersAsync()
        {
            for (var i = 0; i < 2; i++)
            {
                yield return new(Role.Leader, 1, null);
                await started.WaitAsync(Eventually.Deadline);
                yield return new(Role.Follower, 1, null);
            }
        }
    }

    /// <summary>Reports the node as the leader until the task completes.</summary>
    private static async IAsyncEnumerable<NodeRole> RolesAsync(Task leadership)
    {
        yield return new(Role.Leader, 1, null);
        await leadership;
        yield return new(Role.Follower, 2, null);
    }
}
