using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Nodes are healthy, slow, hung, down or leaderless at random. A call must find a healthy node in time, or report in time that there is
/// none.
/// </summary>
internal sealed class EndpointFailover(Random random)
{
    private readonly RetryMode _kind = random.Pick(Enum.GetValues<RetryMode>());

    [PropertyTest("endpoint-failover", seeds: 8)]
    public static void A_call_finds_a_healthy_node_in_time_or_reports_that_there_is_none(ulong seed) =>
        SessionFixture.Simulate(seed, async program =>
        {
            for (var round = 0; round < 60; round++)
            {
                var test = new EndpointFailover(program.Random);
                await program.Random.Pick<Func<Task>>(
                    test.LeaveOneAsync, test.LeaveOneAsync, test.LeaveSlowOneAsync, test.LeaveNoneAsync, test.LeaveNoneAsync,
                    test.MisconfigureAsync, test.HangInUseAsync, test.HangConnectionAsync, test.HurryAsync, test.MoveLeaderAsync,
                    test.BreakStreamAsync)();
            }
        });

    /// <summary>Returns a client that knows its cluster, and has been idle for long enough to need probes.</summary>
    private async Task<SessionFixture> ConnectAsync(int addresses, bool triesOnce = false)
    {
        var client = new SessionFixture(random, addresses, triesOnce: triesOnce);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(1.1);
        return client;
    }

    /// <summary>Each silent node costs one probe, and only the first call pays for it.</summary>
    private async Task LeaveOneAsync()
    {
        using var client = await ConnectAsync(random.Next(2, 5));
        foreach (var node in client.Nodes) node.Condition = random.Pick(Enum.GetValues<NodeCondition>());
        random.Pick(client.Nodes).Condition = NodeCondition.Healthy;
        var silent = client.Nodes.Count(node => node.Condition is NodeCondition.Hung or NodeCondition.Slow);
        await client.RequireServiceAsync(_kind, silent + 0.1);
        Check.Equal(QuorumClientState.Connected, client.Session.State);
        await PassAsync(random.Pick(0, 1.1));
        await client.RequireServiceAsync(_kind, 0.1);
    }

    private async Task LeaveSlowOneAsync()
    {
        using var client = await ConnectAsync(random.Next(1, 4));
        client.SetAll(NodeCondition.Down);
        random.Pick(client.Nodes).Condition = NodeCondition.Slow;

        // A stream does not open on a node that is this slow (docs/reference/client-failover.md, "Limitations").
        await client.RequireServiceAsync(_kind == RetryMode.Stream ? RetryMode.Idempotent : _kind, client.Nodes.Length == 1 ? 1.4 : 3.7);
    }

    /// <summary>No node has got a write that it could apply, so the error must not leave the outcome open.</summary>
    private async Task LeaveNoneAsync()
    {
        var isNew = random.OneIn(3);
        using var client = isNew ? new(random, random.Next(1, 4)) : await ConnectAsync(random.Next(1, 4));

        // A call to a single address is sent without a probe, so a hung node leaves its outcome unknown.
        var mayHang = isNew || client.Nodes.Length > 1 || _kind == RetryMode.Stream;
        var condition = random.Pick(NodeCondition.Down, NodeCondition.Leaderless, mayHang ? NodeCondition.Hung : NodeCondition.Down);
        client.SetAll(condition);
        var seconds = 4.5 + (2 * random.NextDouble());
        var call = client.CallAsync(SessionFixture.CreateRules(_kind, seconds));
        await PassAsync(2);
        if (condition == NodeCondition.Down) Check.Equal(QuorumClientState.CutOff, client.Session.State);
        if (condition != NodeCondition.Hung && random.OneIn(2))
        {
            client.Nodes[^1].Condition = NodeCondition.Healthy;

            // A call ends early if no time is left to wait at each node without a leader again (docs/reference/client-failover.md).
            if (condition == NodeCondition.Down || client.Nodes.Length == 1) (await call).RequireSuccess(3.2);
            else if ((await call).Error is null) (await call).RequireSuccess(seconds);
            else (await call).RequireFailure(CallFailure.NoQuorum, seconds);
            return;
        }

        var end = await call;
        end.RequireFailure(CallFailure.NoQuorum, seconds + 3.5);
        if (_kind == RetryMode.Stream) Check.AtLeast(end.Seconds, seconds);
        Check.Equal((condition != NodeCondition.Leaderless, QuorumClientState.CutOff), (end.Error!.IsUnreachable, client.Session.State));
        client.SetAll(NodeCondition.Healthy);
        await client.RequireServiceAsync(_kind, 0.1);
        Check.Equal(QuorumClientState.Connected, client.Session.State);
    }

    /// <summary>A permanent error is reported at once. A single failed handshake is not permanent.</summary>
    private async Task MisconfigureAsync()
    {
        var condition = random.Pick(NodeCondition.WrongTls, NodeCondition.WrongTls, NodeCondition.Forbidding, NodeCondition.Down);
        using var client = await ConnectAsync(random.Next(1, 4), triesOnce: condition == NodeCondition.Down);
        client.SetAll(condition);

        // Only a rejection ends a stream before its timeout.
        var kind = _kind == RetryMode.Stream && condition != NodeCondition.Forbidding ? RetryMode.Idempotent : _kind;
        var call = client.CallAsync(SessionFixture.CreateRules(kind));
        if (condition == NodeCondition.WrongTls && random.OneIn(2))
        {
            await PassAsync(0.009);
            client.SetAll(NodeCondition.Down);
            await PassAsync(0.5);
            client.SetAll(NodeCondition.Healthy);
            (await call).RequireSuccess(1);
            return;
        }

        (await call).RequireFailure(condition == NodeCondition.Forbidding ? CallFailure.WrongEndpoint : CallFailure.NoQuorum, 0.1);
        Check.Equal(condition != NodeCondition.Forbidding, client.Session.State == QuorumClientState.CutOff);
    }

    private async Task HangInUseAsync()
    {
        using var client = new SessionFixture(random, random.Next(2, 4));
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        client.Nodes[0].Condition = NodeCondition.Hung;
        var supervision = random.Pick(Supervision.FailsOver, Supervision.Hedges);
        var rules = SessionFixture.CreateRules(random.Pick(RetryMode.Idempotent, RetryMode.Deduplicated), seconds: 10, supervision);
        (await client.CallAsync(rules)).RequireSuccess(2.1);
    }

    /// <summary>Only a new connection to the same address reaches a node that works.</summary>
    private async Task HangConnectionAsync()
    {
        using var client = await ConnectAsync(random.Next(1, 3));
        client.SetAll(NodeCondition.Down);
        var isWriteOnce = _kind == RetryMode.AfterNoEffect;
        client.Nodes[0].Condition = isWriteOnce || random.OneIn(3) ? NodeCondition.Leaderless : NodeCondition.Hung;
        client.Routes[SessionFixture.GetAddress(0)].Add(new(client.Cluster, (ulong)random.Pick(1, 9)));
        if (random.OneIn(4)) client.Routes[SessionFixture.GetAddress(0)][0] = new(new(id: 7), id: 1);
        await client.RequireServiceAsync(_kind, 3);
    }

    /// <summary>Callers with little patience must not all fail at the same hung node.</summary>
    private async Task HurryAsync()
    {
        using var client = await ConnectAsync(random.Next(1, 3));
        if (random.OneIn(2)) await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        client.Nodes[0].Condition = NodeCondition.Hung;
        if (client.Nodes.Length == 1) client.Routes[SessionFixture.GetAddress(0)].Add(new(client.Cluster, 9));
        var cancels = random.OneIn(2);
        for (var left = client.Nodes.Length > 1 ? 1 : cancels ? 8 : 5; left > 0; left--)
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(cancels ? 0.3 : 10), Scheduler.Time);
            await Task.WhenAny(client.CallAsync(SessionFixture.CreateRules(RetryMode.Idempotent, cancels ? 10 : 0.3), patience.Token));
        }

        (await client.CallAsync(SessionFixture.CreateRules(RetryMode.Idempotent, cancels ? 10 : 0.3))).RequireSuccess(0.3);
    }

    /// <summary>A busy client moves to the leader, with few extra calls. It leaves a leader that fails.</summary>
    private async Task MoveLeaderAsync()
    {
        using var client = new SessionFixture(random, 3, prefersLeader: true);
        var leader = client.Nodes[0];
        for (var term = 0; term < 2; term++)
        {
            client.Cluster.Leader = (ulong)random.Next(1, 4);
            leader = client.Nodes[client.Cluster.Leader - 1];
            if (term == 0 && leader != client.Nodes[0] && random.OneIn(3)) leader.Condition = NodeCondition.Starting;
            var started = client.Channels.Sum(channel => channel.Started);
            var calls = term == 0 ? 8 : 28;
            for (var call = 0; call < calls; call++)
            {
                if (call == 3) leader.Condition = NodeCondition.Healthy;
                leader.Requests = 0;
                await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
                await PassAsync(0.2);
            }

            Check.Equal(1, leader.Requests);
            Check.InRange(client.Channels.Sum(channel => channel.Started) - started, calls, calls + 12);
        }

        leader.Condition = NodeCondition.Hung;
        await client.RequireServiceAsync(RetryMode.Idempotent, 2.1);
        await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
    }

    /// <summary>A stream that works between its breaks outlives its timeout, and goes on at another address each time.</summary>
    private async Task BreakStreamAsync()
    {
        using var client = await ConnectAsync(random.Next(1, 4));
        var rules = SessionFixture.CreateRules(RetryMode.Stream, seconds: 0.3) with { SkipsProbes = random.OneIn(2) };
        var breaks = random.Next(4, 8);
        Endpoint? previous = null;
        var attempts = 0;
        await client.Session.Runner.StreamAsync(ServeAsync, rules, Scheduler.Time, CancellationToken.None);
        Check.InRange(rules.Deadline.Elapsed.TotalSeconds, 0, breaks * 0.53);
        Check.InRange(client.Channels.Sum(channel => channel.Reconnects), breaks, breaks + 1);

        async Task<bool> ServeAsync(StreamAttempt attempt)
        {
            if (client.Nodes.Length > 1) Assert.NotSame(previous, attempt.Endpoint);
            previous = attempt.Endpoint;
            attempt.OnProgress();
            Check.Equal(QuorumClientState.Connected, client.Session.State);
            if (attempts++ == breaks) return true;
            await PassAsync(0.501);
            throw attempt.Endpoint.TranslateException(FakeServer.Reset());
        }
    }
}
