using System.Collections.Concurrent;
using System.Net.Sockets;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Tests.Node;

[Trait("Row", "CO-4")]
public sealed class SoloTests
{
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_of_three_nodes_goes_solo_and_the_other_two_continue_as_a_majority(bool isLeader)
    {
        await using var cluster = await DiskCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        await leader.EnqueueAsync("note", "before").InTime();
        var node = isLeader ? leader : cluster.Nodes.First(other => other != leader);
        await Eventually.ShouldBeAsync(() => node.Status.AppliedIndex >= leader.Status.CommitIndex, "the node has caught up");
        var (clusterId, term) = (node.Status.ClusterId, node.Status.Term);

        await node.SoloAsync().InTime();

        node.Status.ClusterId.ShouldNotBe(clusterId);
        node.Status.Term.ShouldBeGreaterThan(term);
        node.Members.ShouldHaveSingleItem().ShouldBe(node.Status.Self);
        await node.EnqueueAsync("note", "mine").InTime();
        node.Role.ShouldBe(Role.Leader);
        var others = cluster.Nodes.Where(other => other != node).ToArray();
        var next = await cluster.LeaderAsync(others);
        await next.EnqueueAsync("note", "after").InTime();
        next.Status.ClusterId.ShouldBe(clusterId);
        (await GetKeysAsync(node)).ShouldBe(["before", "mine"]);
        (await GetKeysAsync(others[0])).ShouldBe(["after", "before"]);
        node.Completion.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Waiting_requests_fail_with_what_is_known_about_their_outcome()
    {
        await using var cluster = new DiskCluster(3);
        var network = new TestNetwork();
        foreach (var name in new[] { "n1", "n2", "n3" })
            await cluster.StartAsync(name, change: options => options with
            {
                Akka = network.Settings, Election = new() { Timeout = TimeSpan.FromSeconds(1) },
            });
        var node = await cluster.LeaderAsync();
        await node.Store.PutAsync("before", "1").InTime();
        foreach (var other in cluster.Nodes.Where(other => other != node))
        {
            network.Cut(node, other);
            network.Cut(other, node);
        }

        // The first command is appended but not committed. The isolated leader then steps down, so the second command waits for a
        // leader.
        var logged = node.Store.PutAsync("logged", "1");
        await Eventually.ShouldBeAsync(() => node.Leader is null, "the leader steps down");
        var waiting = node.Store.PutAsync("waiting", "1");
        await node.SoloAsync().InTime();

        (await Should.ThrowAsync<QuorumException>(() => logged.InTime())).ShouldSatisfyAllConditions(
            error => error.Error.ShouldBe(QuorumError.OutcomeUnknown),
            error => error.Message.ShouldContain("read the data before you retry"));
        (await Should.ThrowAsync<QuorumException>(() => waiting.InTime())).ShouldSatisfyAllConditions(
            error => error.Error.ShouldBe(QuorumError.NoLeader),
            error => error.Message.ShouldContain("retry in a moment"));
        await node.Store.PutAsync("waiting", "2").InTime();
        (await GetKeysAsync(node)).ShouldBe(["before", "logged", "waiting"]);
    }

    [Fact]
    public async Task A_running_node_skips_revisions_and_keeps_its_history()
    {
        await using var cluster = new DiskCluster(1);
        var node = await cluster.StartAsync("n1", change: options => options with { Compaction = new() { MaxRevisions = 100 } });
        var before = await node.Store.PutAsync("k", "before").InTime();

        await node.SoloAsync().InTime();
        await using var lost = node.Store.WatchAsync(Stores.StoreRange.All, before + 10).GetAsyncEnumerator();
        var end = await Should.ThrowAsync<Stores.CompactedException>(() => lost.MoveNextAsync().AsTask().InTime());
        var after = await node.Store.PutAsync("k", "after").InTime();

        end.CompactedRevision.ShouldBeGreaterThan(before + 1_000_000_000);
        after.ShouldBe(end.CompactedRevision + 1);
        await using var kept = node.Store.WatchAsync(Stores.StoreRange.All, before).GetAsyncEnumerator();
        foreach (var revision in (long[])[before, after])
        {
            (await kept.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
            kept.Current.Revision.ShouldBe(revision);
        }
    }

    [Fact]
    public async Task Leader_work_restarts_with_the_next_term()
    {
        await using var cluster = await DiskCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        var events = new ConcurrentQueue<string>();
        using var stop = new CancellationTokenSource();
        var work = node.WhileLeadingAsync(
            async (role, leadership) =>
            {
                events.Enqueue($"begins {role.Term}");
                var cancelled = new TaskCompletionSource();
                using var registration = leadership.Register(cancelled.SetResult);
                await cancelled.Task;
                events.Enqueue($"ends {role.Term}");
            },
            stop.Token);
        await Eventually.ShouldBeAsync(() => events.Count == 1, "the work starts");
        var term = node.Status.Term;

        await node.SoloAsync().InTime();
        await Eventually.ShouldBeAsync(() => events.Count == 3, "the work restarts");

        events.ShouldBe([$"begins {term}", $"ends {term}", $"begins {node.Status.Term}"]);
        work.IsCompleted.ShouldBeFalse();
        await node.StopAsync().InTime();
        await work.InTime();
    }

    [Fact]
    [Trait("Row", "RP-3")]
    public async Task After_going_solo_counters_keep_their_totals_and_gauges_show_the_new_state()
    {
        await using var cluster = await DiskCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        using var reader = new MetricReader(node);
        for (var i = 0; i < 5; i++) await node.Store.PutAsync($"k{i}", "1").InTime();
        var commits = node.Status.CommitIndex;
        Value(reader, "actorquorum.commits").ShouldBe(commits);

        await node.SoloAsync().InTime();
        await node.Store.PutAsync("k5", "1").InTime();

        Value(reader, "actorquorum.proposals").ShouldBe(6);
        Value(reader, "actorquorum.elections.won").ShouldBe(2);
        Value(reader, "actorquorum.term").ShouldBe(node.Status.Term);
        Value(reader, "actorquorum.leader.self").ShouldBe(1);
        Value(reader, "actorquorum.commits").ShouldBe(node.Status.CommitIndex, "no entry is counted twice");
    }

    [Fact]
    public async Task A_node_that_cannot_go_solo_says_why_and_continues()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var inMemory = await cluster.LeaderAsync();
        (await Should.ThrowAsync<InvalidOperationException>(() => inMemory.SoloAsync())).Message.ShouldContain("stores nothing on disk");
        await inMemory.Store.PutAsync("k", "v").InTime();

        await using var waiting = new DiskCluster(3);
        var fresh = await waiting.StartAsync("n1");
        (await Should.ThrowAsync<InvalidOperationException>(() => fresh.SoloAsync())).Message.ShouldContain("has no log entries yet");
        await fresh.StopAsync().InTime();
        (await Should.ThrowAsync<QuorumException>(() => fresh.SoloAsync())).Error.ShouldBe(QuorumError.Stopped);
    }

    [Fact]
    public async Task A_node_continues_in_its_cluster_when_its_directory_cannot_be_changed()
    {
        await using var cluster = await DiskCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        await node.Store.PutAsync("before", "1").InTime();
        var clusterId = node.Status.ClusterId;

        // Create a file where the next log directory should go.
        await File.WriteAllTextAsync(Path.Combine(cluster.Options("n1").DataDirectory, "log-1"), "in the way");
        (await Should.ThrowAsync<IOException>(() => node.SoloAsync().InTime())).Message.ShouldContain("continues with the old data");

        node.Status.ClusterId.ShouldBe(clusterId);
        await node.Store.PutAsync("after", "1").InTime();
        (await GetKeysAsync(node)).ShouldBe(["after", "before"]);
        node.Completion.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_node_that_cannot_restart_reports_it_and_keeps_the_new_directory()
    {
        await using var cluster = new DiskCluster(1);
        var starts = 0;
        var network = new TestNetwork
        {
            BeforeListen = () => ++starts == 2 ? Task.FromException(new IOException("another process uses the port")) : Task.CompletedTask,
        };
        var node = await cluster.StartAsync("n1", change: options => options with { Akka = network.Settings });
        await node.Store.PutAsync("before", "1").InTime();
        var clusterId = node.Status.ClusterId;

        var error = await Should.ThrowAsync<IOException>(() => node.SoloAsync().InTime());

        error.Message.ShouldStartWith("n1 could not restart: ");
        error.Message.ShouldContain("another process uses the port");
        (await Should.ThrowAsync<IOException>(() => node.Completion.InTime())).ShouldBeSameAs(error);
        (await Should.ThrowAsync<QuorumException>(() => node.Store.PutAsync("k", "v").InTime())).Error.ShouldBe(QuorumError.Stopped);
        await cluster.StopAsync("n1");
        var restarted = await cluster.StartAsync("n1");
        restarted.Status.ClusterId.ShouldNotBe(clusterId);
        (await restarted.Store.GetAsync("before").InTime())!.Value.ToString().ShouldBe("1");
    }

    [Fact]
    public async Task A_restart_waits_for_a_busy_port()
    {
        await using var cluster = new DiskCluster(1);
        var starts = 0;
        var busy = new IOException("busy", new SocketException((int)SocketError.AddressAlreadyInUse));
        var network = new TestNetwork { BeforeListen = () => ++starts == 2 ? Task.FromException(busy) : Task.CompletedTask };
        var node = await cluster.StartAsync("n1", change: options => options with { Akka = network.Settings });
        await node.Store.PutAsync("before", "1").InTime();
        await node.SoloAsync().InTime();
        await node.Store.PutAsync("after", "1").InTime();
        starts.ShouldBe(3);
    }

    [Fact]
    public async Task Requests_fail_immediately_while_the_node_restarts()
    {
        await using var cluster = new DiskCluster(1);
        var (starts, restartReached, resume) = (0, new TaskCompletionSource(), new TaskCompletionSource());
        var network = new TestNetwork
        {
            BeforeListen = () =>
            {
                if (++starts == 1) return Task.CompletedTask;
                restartReached.SetResult();
                return resume.Task;
            },
        };
        var node = await cluster.StartAsync("n1", change: options => options with { Akka = network.Settings });
        await node.Store.PutAsync("before", "1").InTime();
        var solo = node.SoloAsync();
        var stopping = Task.CompletedTask;
        try
        {
            await restartReached.Task.InTime();
            (node.Role, node.Leader).ShouldBe((Role.Follower, null));
            (await Should.ThrowAsync<QuorumException>(() => node.Store.PutAsync("k", "v").InTime())).Error.ShouldBe(QuorumError.NoLeader);
            (await Should.ThrowAsync<QuorumException>(() => node.SoloAsync().InTime())).Error.ShouldBe(QuorumError.ChangeInProgress);
            (await Should.ThrowAsync<QuorumException>(() => node.InspectAsync().InTime())).Error.ShouldBe(QuorumError.NoLeader);
            stopping = node.StopAsync();
            (await Should.ThrowAsync<QuorumException>(() => node.ResetAsync().InTime())).Error.ShouldBe(QuorumError.Stopped);
        }
        finally
        {
            resume.SetResult();
        }

        await solo.InTime();
        await stopping.InTime();
        node.Completion.Status.ShouldBe(TaskStatus.RanToCompletion);
    }

    [Fact]
    [Trait("Length", "medium")]
    [Trait("Row", "CO-5")]
    public async Task A_reset_solo_node_returns_to_its_cluster()
    {
        await using var cluster = await DiskCluster.StartAsync(3);
        var node = cluster["n3"];
        await node.Store.PutAsync("before", "1").InTime();
        var clusterId = node.Status.ClusterId;
        (await Should.ThrowAsync<InvalidOperationException>(() => node.ResetAsync()))
            .Message.ShouldContain("shares its cluster with other members (n1, n2)");
        await node.Store.PutAsync("before", "2").InTime();
        await node.SoloAsync().InTime();
        await node.Store.PutAsync("mine", "1").InTime();

        await node.ResetAsync().InTime();

        node.Status.ClusterId.ShouldBe(clusterId);
        await Eventually.ShouldBeAsync(() => node.Status.CanVote, "the node can vote again");
        await node.Store.PutAsync("after", "1").InTime();
        (await GetKeysAsync(node)).ShouldBe(["after", "before"]);

        // With n1 stopped, the vote of this node is needed.
        await cluster["n1"].StopAsync().InTime();
        await Eventually.ShouldBeAsync(() => cluster["n2"].Leader is { Name: not "n1" }, "the others have a leader");
        await cluster["n2"].Store.PutAsync("then", "1").InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    [Trait("Row", "CO-5")]
    public async Task A_reset_node_without_other_members_does_not_found_a_cluster()
    {
        await using var cluster = new DiskCluster(1);
        var node = await cluster.StartAsync("n1", change: options => options with
        {
            Limits = options.Limits with { RequestTimeout = TimeSpan.FromSeconds(5) },
        });
        await Eventually.ShouldBeAsync(() => node.Role == Role.Leader, "the node is the leader");
        await node.Store.PutAsync("before", "1").InTime();

        await node.ResetAsync().InTime();

        (node.Status.LastIndex, node.Status.Term, node.Status.CanVote).ShouldBe((0, 0, false));
        (await Should.ThrowAsync<QuorumException>(() => node.Store.PutAsync("after", "1").InTime())).Error.ShouldBe(QuorumError.NoLeader);
        node.View.State.View.Keys.Live.ShouldBe(0);
        node.Status.LastIndex.ShouldBe(0);
    }

    private static async Task<string[]> GetKeysAsync(QuorumNode node)
    {
        var page = await node.Store.RangeAsync(ActorQuorum.Stores.StoreRange.All).InTime();
        return [.. page.Entries.Select(entry => entry.Key.ToString())];
    }

    private static double Value(MetricReader reader, string name) =>
        reader.Collect().Single(family => family.Name == name).Series.Single().Value;
}
