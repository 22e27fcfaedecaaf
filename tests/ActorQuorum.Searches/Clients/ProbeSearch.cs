using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Searches;
using Grpc.Core;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Clients;

/// <summary>A client checks a node, replaces a connection and copies a call exactly when it has a reason.</summary>
internal sealed class ProbeSearch(Random random)
{
    private const string Status = nameof(EtcdMethods.Status);

    [SearchKind("probes", seeds: 4)]
    public static void Run(ulong seed) => PlayedClient.Simulate(seed, async program =>
    {
        var search = new ProbeSearch(program.Random);
        for (var round = 0; round < 80; round++)
        {
            await program.Random.Pick<Func<Task>>(
                search.FailProbeAsync, search.FailCallAsync, search.CancelCallAsync, search.MoveStreamAsync, search.HangLoginAsync,
                search.ReconnectDuringCallAsync, search.MoveDuringCallAsync, search.SearchLeaderAsync)();
        }
    });

    private static void HangFirstAttempt(PlayedClient client) => client.Cluster.Script = async call =>
    {
        client.Cluster.Script = null;
        await call.HangAsync();
        return client.Cluster.Answer;
    };

    private async Task<PlayedClient> ConnectAsync(int addresses, bool triesOnce = false)
    {
        var client = new PlayedClient(random, addresses, triesOnce: triesOnce, hasLogin: addresses == 1);
        await client.RequireServiceAsync(Repetition.Numbered, 0.1);
        client.Nodes[0].Methods.Clear();
        client.Nodes[0].Requests = 0;
        return client;
    }

    /// <summary>A node that only refuses its status gets the call. A short probe does not condemn a connection.</summary>
    private async Task FailProbeAsync()
    {
        using var client = await ConnectAsync(3);
        await PassAsync(1.1);
        var isShort = random.OneIn(2);
        var (error, isUsed, isLast, isReplaced) = random.Pick<(RpcException?, bool, bool, bool)>(
            (PlayedNode.NoMethod(), true, false, false), (PlayedNode.NoLeader(), false, false, false),
            (Endpoint.OtherCluster(), false, true, true), (null, false, true, !isShort));
        client.Nodes[0].BeforeAsync = call => call.Method != Status ? Task.CompletedTask : error is null ? call.HangAsync() : throw error;
        (await client.CallAsync(PlayedClient.CreateRules(Repetition.Harmless, isShort ? 2 : 10))).RequireSuccess(1.1);
        Assert.Equal(isUsed, client.Nodes[0].Requests > 0);
        Assert.Equal(isLast, client.Session.InOrder().Last() == client.Session.Endpoints[0]);
        Assert.Equal(isReplaced, client.Channels[0].Reconnects > 0);
    }

    private async Task FailCallAsync()
    {
        using var client = await ConnectAsync(1, triesOnce: true);
        var (error, condition, checks, state) = random.Pick(
            (PlayedNode.Reset(), NodeCondition.Healthy, 1, QuorumClientState.Searching),
            (PlayedNode.Reset(), NodeCondition.Down, 1, QuorumClientState.CutOff),
            (PlayedNode.NotConnected(), NodeCondition.Down, 0, QuorumClientState.CutOff),
            (PlayedNode.NoMethod(), NodeCondition.Healthy, 0, QuorumClientState.Connected));
        client.Cluster.Script = _ =>
        {
            client.SetAll(condition);
            throw error;
        };
        await client.CallAsync(PlayedClient.CreateRules(Repetition.AfterNoEffect));
        await PassAsync(0.1);
        Assert.Equal((checks, state), (client.Nodes[0].Count(Status), client.Session.State));
    }

    private async Task CancelCallAsync()
    {
        using var client = await ConnectAsync(1);
        var isLong = random.OneIn(2);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(isLong ? 1.5 : 0.5), Scheduler.Time);
        HangFirstAttempt(client);
        await Task.WhenAny(client.CallAsync(PlayedClient.CreateRules(Repetition.Harmless, 10, Supervision.None), patience.Token));
        await PassAsync(0.1);
        Assert.Equal(isLong ? 1 : 0, client.Nodes[0].Count(Status));
    }

    /// <summary>The calls stay at a node that serves them, wherever a stream goes.</summary>
    private async Task MoveStreamAsync()
    {
        using var client = await ConnectAsync(random.Next(2, 4));
        client.Nodes[0].Condition = NodeCondition.Leaderless;
        await client.RequireServiceAsync(Repetition.Stream, 0.1);
        Assert.Same(client.Session.Endpoints[0], client.Session.Responsive);
    }

    /// <summary>Neither the next stream nor a copy waits for a login that hangs.</summary>
    private async Task HangLoginAsync()
    {
        using var client = await ConnectAsync(1);
        var endpoint = client.Session.Endpoints[0];
        var hangs = !random.OneIn(3);
        client.Nodes[0].BeforeAsync = call => call.Method == nameof(EtcdMethods.Authenticate) ? call.HangAsync() : Task.CompletedTask;
        if (hangs) _ = Task.WhenAny(endpoint.Login!.GetTokenAsync(endpoint.Calls, _ => Task.FromResult(false), default).AsTask());
        await PassAsync(1.1);
        var isStream = random.OneIn(2);
        if (!isStream) HangFirstAttempt(client);
        await client.RequireServiceAsync(isStream ? Repetition.Stream : Repetition.Harmless, 2.2);
        await PassAsync(0.1);
        Assert.False(endpoint.Login!.IsWaitingAt(endpoint.Calls));
        if (isStream) Assert.Equal(hangs ? 2 : 1, client.Nodes[0].Count(Status));
    }

    /// <summary>A new connection gets a copy, but only if it leads to a node that works.</summary>
    private async Task ReconnectDuringCallAsync()
    {
        using var client = await ConnectAsync(1);
        var endpoint = client.Session.Endpoints[0];
        await endpoint.Health.CheckAsync();
        var works = random.OneIn(2);
        HangFirstAttempt(client);
        var call = client.CallAsync(PlayedClient.CreateRules(Repetition.Harmless, seconds: 3));
        await PassAsync(0.1 + (0.8 * random.NextDouble()));
        endpoint.Link.Replace(endpoint.Link.Generation);
        if (!works) client.SetAll(NodeCondition.Leaderless);
        Assert.Equal(works, (await call).Error is null);
        Assert.Equal(works ? 2 : 1, client.Nodes[0].Requests);
    }

    /// <summary>Another session changes the shared cluster. A read follows it, and a write in doubt does not.</summary>
    private async Task MoveDuringCallAsync()
    {
        using var client = new PlayedClient(random, 1);
        client.Cluster.Founding = 0;
        await client.RequireServiceAsync(Repetition.Numbered, 0.1);
        var home = client.Session.Home;
        var stay = home.Stay;
        var node = client.Nodes[0];
        var hangs = random.OneIn(2);
        client.Session.Endpoints[0].Health.OnAnswerFrom(member: 8);
        client.Session.Endpoints[0].Health.OnAnswerFrom(member: 9);
        node.Requests = 0;
        node.BeforeAsync = call =>
        {
            if (hangs || call.Method == nameof(EtcdMethods.MemberList)) home.MoveTo(home.Current!, stay);
            if (call.Request.IsEmpty || node.Requests > 1) return Task.CompletedTask;
            return hangs ? call.HangAsync() : throw PlayedNode.Reset();
        };
        var isRead = random.OneIn(2);
        var end = await client.CallAsync(PlayedClient.CreateRules(isRead ? Repetition.Harmless : Repetition.Numbered, seconds: 2));
        Assert.Equal((isRead, isRead ? 2 : 1), (end.Error is null, node.Requests));
    }

    /// <summary>A busy client asks for the leader every five seconds. If it finds none, its first three searches follow quickly.</summary>
    private async Task SearchLeaderAsync()
    {
        using var client = new PlayedClient(random, random.Pick(1, 2, 3), prefersLeader: true);
        var isInReach = random.OneIn(2);
        var needsLeader = !random.OneIn(4);
        client.Cluster.Leader = isInReach ? (ulong)client.Nodes.Length : 9;
        for (var step = 0; step < 30; step++)
        {
            var rules = PlayedClient.CreateRules(Repetition.Harmless) with { NeedsLeader = needsLeader };
            await Task.WhenAll(client.CallAsync(rules), client.CallAsync(rules));
            await PassAsync(0.3);
        }

        Assert.Equal(!needsLeader || client.Nodes.Length == 1 ? 0 : isInReach ? 2 : 4, client.Nodes[^1].Count(Status));
    }
}
