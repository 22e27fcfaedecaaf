namespace ActorQuorum.Tests.Node;

public sealed class RoleTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_reader_gets_the_current_role_first_and_a_slow_reader_gets_the_latest_role()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        foreach (var node in cluster.Nodes)
        {
            var role = await node.RoleChanges().FirstAsync();
            (role.Leader, role.Term, role.IsLeader).ShouldBe((leader.Status.Self, leader.Status.Term, node == leader));
        }

        var watched = cluster.Nodes.First(node => node != leader);
        await using var roles = watched.RoleChanges().GetAsyncEnumerator();
        (await roles.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();

        // The leader changes three times before the next read.
        for (var i = 0; i < 3; i++)
        {
            var currentLeader = await cluster.LeaderAsync();
            var term = currentLeader.Status.Term;
            await currentLeader.HandOverAsync(TimeSpan.FromSeconds(20));
            await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.Term > term), "a new term has started");
        }

        var latest = await cluster.LeaderAsync();
        (await roles.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        (roles.Current.Leader, roles.Current.Term).ShouldBe((latest.Status.Self, latest.Status.Term));
    }

    [Fact]
    public async Task The_role_stream_completes_when_the_node_stops_and_a_stopped_node_is_not_the_leader()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        var seen = new List<NodeRole>();
        var started = new TaskCompletionSource();
        var reading = Task.Run(async () =>
        {
            await foreach (var role in node.RoleChanges())
            {
                seen.Add(role);
                started.TrySetResult();
            }
        });
        await started.Task.InTime();
        await node.StopAsync();
        await reading.InTime();
        seen.ShouldHaveSingleItem().IsLeader.ShouldBeTrue();
        (node.Role, node.Leader).ShouldBe((Role.Follower, null));
    }

    [Fact]
    public async Task A_reader_can_cancel()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var node = await cluster.LeaderAsync();
        using var timeout = new CancellationTokenSource();
        await Should.ThrowAsync<OperationCanceledException>(async () =>
        {
            await foreach (var role in node.RoleChanges(timeout.Token)) await timeout.CancelAsync();
        });
    }

    [Fact]
    [Trait("Length", "medium")]
    [Trait("Row", "CO-6")]
    public async Task A_known_leader_without_a_connection_is_reported_as_unreachable()
    {
        await using var cluster = new InMemoryCluster(3) { ElectionTimeout = Leadership.SteadyTimeout };
        foreach (var name in new[] { "n1", "n2", "n3" })
            await cluster.StartAsync(name, change: options => options with
            {
                Limits = options.Limits with { RequestTimeout = TimeSpan.FromMilliseconds(300) },
            });
        var leader = await cluster.LeaderAsync();

        // The follower still receives messages from the leader, but cannot send to it.
        var follower = cluster.Nodes.First(node => node != leader);
        await cluster.CutAsync(follower, leader);

        var error = await Should.ThrowAsync<QuorumException>(() => follower.Store.PutAsync("k", "v").InTime());
        error.Error.ShouldBe(QuorumError.LeaderUnreachable);
        error.Message.ShouldContain(leader.Status.Self.Name);
    }

    /// <summary>The node gets messages from the leader before it has the log entry that attached this leader.</summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_new_leader_is_reported_once_its_name_is_known()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: TimeSpan.FromSeconds(2));
        var first = await cluster.LeaderAsync();
        var isolated = cluster.Nodes.First(node => node != first);
        foreach (var other in cluster.Nodes.Where(node => node != isolated).ToList())
        {
            await cluster.CutAsync(isolated, other);
            await cluster.CutAsync(other, isolated);
        }

        var members = await first.AttachAsync([new("n4", "n4:1", "n4:2"), new("n5", "n5:1", "n5:2")]).InTime();
        QuorumNode[] newcomers = [await cluster.JoinAsync("n4", first, members), await cluster.JoinAsync("n5", first, members)];
        foreach (var newcomer in newcomers)
        {
            await cluster.CutAsync(isolated, newcomer);
            await cluster.CutAsync(newcomer, isolated);
        }

        await Eventually.ShouldBeAsync(
            () => first.Members.Count == 5 && first.Members.All(member => !member.IsLearner), "the new members are voters");
        MemberId[] detachedIds =
            [.. cluster.Nodes.Where(node => node != isolated && !newcomers.Contains(node)).Select(node => node.Status.Self.Id)];
        await Retry.WhileAsync(() => newcomers[0].DetachAsync(detachedIds), QuorumError.ChangeInProgress);

        NodeRole? last = null;
        using var stop = new CancellationTokenSource();
        var reading = Task.Run(async () =>
        {
            await foreach (var role in isolated.RoleChanges(stop.Token)) Volatile.Write(ref last, role);
        });

        // The isolated node now receives messages from the leader, but cannot reply yet.
        foreach (var newcomer in newcomers) cluster.Network.Heal(newcomer, isolated);
        await Eventually.ShouldBeAsync(
            () => newcomers.Any(newcomer => newcomer.Status.Self.Id == isolated.Status.Leader), "the leader is known");
        foreach (var newcomer in newcomers) cluster.Network.Heal(isolated, newcomer);
        await Eventually.ShouldBeAsync(() => isolated.Members.Count == 3 && isolated.Leader is not null, "the node has caught up");
        try
        {
            await Eventually.ShouldBeAsync(
                () => Volatile.Read(ref last)?.Leader == isolated.Leader, "the role stream also reports the leader");
        }
        finally
        {
            await stop.CancelAsync();
            await Should.ThrowAsync<OperationCanceledException>(() => reading);
        }
    }
}
