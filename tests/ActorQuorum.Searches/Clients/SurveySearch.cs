using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Searches;
using Grpc.Core;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Clients;

/// <summary>A client asks its addresses for their cluster when it needs to know, and otherwise leaves them alone.</summary>
internal sealed class SurveySearch(Random random)
{
    private const string List = nameof(EtcdMethods.MemberList);

    [SearchKind("clientsurveys", seeds: 4)]
    public static void Run(ulong seed) => PlayedClient.Simulate(seed, async program =>
    {
        var search = new SurveySearch(program.Random);
        for (var round = 0; round < 80; round++)
        {
            await program.Random.Pick<Func<Task>>(
                search.WaitForOthersAsync, search.BeginAsync, search.KeepCallingAsync, search.KeepCallingAsync, search.MeetStrangerAsync,
                search.AddAddressAsync, search.LearnFoundingAsync)();
        }
    });

    /// <summary>Silent addresses delay the first call by a second. If they outnumber the members that it has found, they get two.</summary>
    private async Task WaitForOthersAsync()
    {
        var areMany = random.OneIn(2);
        using var client = new PlayedClient(random, areMany ? random.Next(6, 8) : random.Next(2, 6));
        client.SetAll(areMany ? NodeCondition.Slow : NodeCondition.Hung);
        client.Nodes[0].Condition = NodeCondition.Healthy;
        if (areMany) client.Nodes[0].Cluster = new(7);
        var (kind, seconds) = random.Pick((Repetition.Stream, 2), (Repetition.Numbered, 10));
        var call = client.CallAsync(PlayedClient.CreateRules(kind, seconds));
        await PassAsync(0.5);
        client.SetAll(NodeCondition.Healthy);
        (await call).RequireSuccess(areMany ? 1.4 : 1.1);
    }

    /// <summary>First calls share one survey. An old token does not count as a refusal of the list.</summary>
    private async Task BeginAsync()
    {
        var triesOnce = random.OneIn(4);
        var admitsItself = random.OneIn(4);
        using var client = new PlayedClient(random, 2, triesOnce: triesOnce, hasLogin: true);
        var calls = random.Next(1, 4);
        var oldTokens = random.Next(2);
        client.Nodes[0].BeforeAsync = call => call.Method == List && oldTokens-- > 0
            ? throw new RpcException(new(StatusCode.Unauthenticated, EtcdErrors.BadToken))
            : Task.CompletedTask;
        client.Nodes[1].BeforeAsync = call => PassAsync(0.1, call.Ended);
        var rules = PlayedClient.CreateRules(admitsItself ? Repetition.Stream : Repetition.Harmless) with { AdmitsItself = admitsItself };
        foreach (var end in await Task.WhenAll(Enumerable.Range(0, calls).Select(_ => client.CallAsync(rules)))) end.RequireSuccess(0.2);
        Assert.Equal(triesOnce || admitsItself ? 0 : 1, client.Nodes[1].Count(List));
    }

    private async Task KeepCallingAsync()
    {
        using var client = new PlayedClient(random, random.Next(1, 3));
        var cluster = client.Cluster;
        var hasMark = random.OneIn(2);
        var isNew = random.OneIn(2);
        if (!hasMark) cluster.Founding = 0;
        if (!hasMark && isNew) cluster.Term = 0;
        if (!hasMark || isNew) cluster.Level = 1;
        await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        var (calls, pause) = random.Pick((6, 1.2), (18, 0.4));
        for (var call = 0; call < calls; call++)
        {
            await PassAsync(pause);
            await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        }

        var mayBeReplacedUnseen = !hasMark && client.Nodes.Length == 1 && pause > 1;
        Assert.Equal(1 + (isNew ? 1 : 0) + (mayBeReplacedUnseen ? calls : 0), client.Nodes[0].Count(List));
        Assert.InRange(client.SettingsReads, 5, 8);
    }

    /// <summary>A stranger causes two surveys a second, and more among servers that check no mark.</summary>
    private async Task MeetStrangerAsync()
    {
        using var client = new PlayedClient(random, 3);
        var hasMark = random.OneIn(2);
        if (!hasMark) client.Cluster.Founding = 0;
        await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        await PassAsync(0.01);
        for (var meeting = 0; meeting < 4; meeting++)
        {
            await PassAsync(0.3);
            client.Session.Endpoints[2].TranslateException(Endpoint.OtherCluster());
        }

        await PassAsync(0.1);
        Assert.Equal((hasMark ? 3 : 5, 3), (client.Nodes[0].Count(List), client.Session.Home.Current!.Addresses.Length));

        var renewal = new LeaseKeepAliveResponse { Header = new() { ClusterId = random.Pick(7ul, client.Cluster.Id) } };
        Assert.Equal(renewal.Header.ClusterId, AnswerHeaders.FindClusterId(renewal, default));
        Assert.Null(AnswerHeaders.FindClusterId(client.Cluster.Answer, default));
    }

    /// <summary>The old address stays until the cluster has answered at the new one. It then gets no more calls.</summary>
    private async Task AddAddressAsync()
    {
        using var client = new PlayedClient(random, 1);
        await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        var old = client.Session.Endpoints[0];
        var works = random.OneIn(2);
        var onlyWatches = random.OneIn(2);
        client.Settings = [PlayedClient.GetAddress(1)];
        client.Routes[client.Settings[0]] = [new(client.Cluster, 2) { Condition = works ? NodeCondition.Healthy : NodeCondition.Down }];
        for (var step = 0; step < 2; step++)
        {
            await PassAsync(1.1);
            if (onlyWatches) client.Session.OnClusterAnswered(old, hasQuorum: false);
            else await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        }

        Assert.Equal((works, works), (!client.Session.Endpoints.Contains(old), client.Channels[0].Reconnects > 0));
        Assert.Equal(works, await Record.ExceptionAsync(() => client.Session.AdmitAsync(old, default, default)) is CallFailedException);
    }

    /// <summary>After an upgrade, the client learns the whole mark without a wait for a node that hangs.</summary>
    private async Task LearnFoundingAsync()
    {
        using var client = new PlayedClient(random, 3);
        client.Cluster.Founding = 0;
        await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        await PassAsync(61);
        client.Cluster.Founding = client.Cluster.Id;
        client.Nodes[random.Next(1, 3)].Condition = NodeCondition.Hung;
        await client.RequireServiceAsync(Repetition.Harmless, 0.1);
        await PassAsync(0.1);
        Assert.Equal(client.Cluster.Founding, client.Session.Home.Current!.Mark.Founding);
    }
}
