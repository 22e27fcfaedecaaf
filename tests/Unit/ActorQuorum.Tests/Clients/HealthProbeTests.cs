using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using static ActorQuorum.Tests.Clients.SessionFixture;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Clients;

/// <summary>A client probes a node, replaces a connection or hedges a call exactly when it has a reason.</summary>
[Trait("Kind", "gate")]
public sealed class HealthProbeTests
{
    private const string Status = nameof(EtcdMethods.Status);

    [Theory]
    [InlineData("unimplemented", 10, true, false, false)]
    [InlineData("no leader", 10, false, false, false)]
    [InlineData("other cluster", 10, false, true, true)]
    [InlineData("hangs", 10, false, true, true)]
    [InlineData("hangs", 2, false, true, false)]
    public void The_result_of_a_probe_decides_whether_a_node_is_used_demoted_or_reconnected(
        string result, int timeoutSeconds, bool isUsed, bool isDemoted, bool isReconnected) => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 3);
        await PassAsync(1.1);
        client.Nodes[0].BeforeAsync = call => call.Method != Status ? Task.CompletedTask : result switch
        {
            "unimplemented" => throw FakeServer.NoMethod(),
            "no leader" => throw FakeServer.NoLeader(),
            "other cluster" => throw Endpoint.OtherCluster(),
            _ => call.HangAsync(),
        };
        (await client.CallAsync(CreateRules(RetryMode.Idempotent, timeoutSeconds))).RequireSuccess(1.1);
        (client.Nodes[0].Requests > 0).ShouldBe(isUsed);
        (client.Session.InOrder().Last() == client.Session.Endpoints[0]).ShouldBe(isDemoted);
        (client.Channels[0].Reconnects > 0).ShouldBe(isReconnected);
    });

    [Theory]
    [InlineData("reset", false, 1, QuorumClientState.Searching)]
    [InlineData("reset", true, 1, QuorumClientState.CutOff)]
    [InlineData("not connected", true, 0, QuorumClientState.CutOff)]
    [InlineData("unimplemented", false, 0, QuorumClientState.Connected)]
    public void Only_a_reset_call_is_followed_by_a_probe(string error, bool isDown, int probes, QuorumClientState state) => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 1, triesOnce: true);
        client.Cluster.Script = _ =>
        {
            client.SetAll(isDown ? NodeCondition.Down : NodeCondition.Healthy);
            throw error switch { "reset" => FakeServer.Reset(), "not connected" => FakeServer.NotConnected(), _ => FakeServer.NoMethod() };
        };
        await client.CallAsync(CreateRules(RetryMode.AfterNoEffect));
        await PassAsync(0.1);
        (client.Nodes[0].Count(Status), client.Session.State).ShouldBe((probes, state));
    });

    [Theory]
    [InlineData(0.5, 0)]
    [InlineData(1.5, 1)]
    public void A_cancelled_call_is_followed_by_a_probe_only_if_it_was_slow(double seconds, int probes) => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 1);
        using var caller = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), Scheduler.Time);
        HangFirstAttempt(client);
        await Task.WhenAny(client.CallAsync(CreateRules(RetryMode.Idempotent, 10, Supervision.None), caller.Token));
        await PassAsync(0.1);
        client.Nodes[0].Count(Status).ShouldBe(probes);
    });

    [Fact]
    public void Calls_stay_at_their_node_when_a_stream_moves() => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 3);
        client.Nodes[0].Condition = NodeCondition.Leaderless;
        await client.RequireServiceAsync(RetryMode.Stream, 0.1);
        client.Session.Responsive.ShouldBeSameAs(client.Session.Endpoints[0]);
    });

    [Theory, AllCombinations]
    public void Neither_a_stream_nor_a_hedged_call_waits_for_a_login_that_hangs(bool hangs, bool isStream) => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 1);
        var endpoint = client.Session.Endpoints[0];
        client.Nodes[0].BeforeAsync = call => call.Method == nameof(EtcdMethods.Authenticate) ? call.HangAsync() : Task.CompletedTask;
        if (hangs) _ = Task.WhenAny(endpoint.Login!.GetTokenAsync(endpoint.Calls, _ => Task.FromResult(false), default).AsTask());
        await PassAsync(1.1);
        if (!isStream) HangFirstAttempt(client);
        await client.RequireServiceAsync(isStream ? RetryMode.Stream : RetryMode.Idempotent, 2.2);
        await PassAsync(0.1);
        endpoint.Login!.IsPendingOn(endpoint.Calls).ShouldBeFalse();
        if (isStream) client.Nodes[0].Count(Status).ShouldBe(hangs ? 2 : 1);
    });

    [Theory, AllCombinations]
    public void A_new_connection_gets_a_hedged_call_only_if_its_node_is_healthy(bool isHealthy) => Run(async () =>
    {
        using var client = await ConnectAsync(addresses: 1);
        var endpoint = client.Session.Endpoints[0];
        await endpoint.Health.CheckAsync();
        HangFirstAttempt(client);
        var call = client.CallAsync(CreateRules(RetryMode.Idempotent, seconds: 3));
        await PassAsync(0.5);
        endpoint.Link.Replace(endpoint.Link.Generation);
        if (!isHealthy) client.SetAll(NodeCondition.Leaderless);
        ((await call).Error is null, client.Nodes[0].Requests).ShouldBe((isHealthy, isHealthy ? 2 : 1));
    });

    [Theory, AllCombinations]
    public void A_read_follows_a_change_of_cluster_but_a_write_with_an_unknown_outcome_does_not(bool isRead, bool hangs) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses: 1);
        client.Cluster.Founding = 0;
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        var home = client.Session.Home;
        var stay = home.Epoch;
        var node = client.Nodes[0];
        client.Session.Endpoints[0].Health.OnResponseFrom(member: 8);
        client.Session.Endpoints[0].Health.OnResponseFrom(member: 9);
        node.Requests = 0;
        node.BeforeAsync = call =>
        {
            if (hangs || call.Method == nameof(EtcdMethods.MemberList)) home.MoveTo(home.Current!, stay);
            if (call.Request.IsEmpty || node.Requests > 1) return Task.CompletedTask;
            return hangs ? call.HangAsync() : throw FakeServer.Reset();
        };
        var end = await client.CallAsync(CreateRules(isRead ? RetryMode.Idempotent : RetryMode.Deduplicated, seconds: 2));
        (end.Error is null, node.Requests).ShouldBe((isRead, isRead ? 2 : 1));
    });

    [Theory]
    [InlineData(3, true, 3, 2)]
    [InlineData(3, true, 9, 4)]
    [InlineData(3, false, 3, 0)]
    [InlineData(1, true, 9, 0)]
    public void A_busy_client_looks_for_the_leader_every_five_seconds_and_sooner_if_it_finds_none(
        int addresses, bool needsLeader, int leader, int probes) => Run(async () =>
    {
        using var client = new SessionFixture(new(1), addresses, prefersLeader: true);
        client.Cluster.Leader = (ulong)leader;
        for (var step = 0; step < 30; step++)
        {
            var rules = CreateRules(RetryMode.Idempotent) with { NeedsLeader = needsLeader };
            await Task.WhenAll(client.CallAsync(rules), client.CallAsync(rules));
            await PassAsync(0.3);
        }

        client.Nodes[^1].Count(Status).ShouldBe(probes);
    });

    private static void HangFirstAttempt(SessionFixture client) => client.Cluster.Script = async call =>
    {
        client.Cluster.Script = null;
        await call.HangAsync();
        return client.Cluster.Answer;
    };

    private static async Task<SessionFixture> ConnectAsync(int addresses, bool triesOnce = false)
    {
        var client = new SessionFixture(new(1), addresses, triesOnce: triesOnce, hasLogin: addresses == 1);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        client.Nodes[0].Methods.Clear();
        client.Nodes[0].Requests = 0;
        return client;
    }
}
