using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Grpc.Core;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>Endpoints change, or lead to other clusters. A client must stay with its own, even if servers check no cluster ID.</summary>
internal sealed class ClusterAffinity(Random random)
{
    private readonly RetryMode _kind = random.Pick(Enum.GetValues<RetryMode>());
    private readonly FakeClusterState _stranger = new(7) { Founding = random.Pick(0ul, 7ul) };

    [PropertyTest("cluster-affinity", seeds: 8)]
    public static void A_client_stays_with_its_own_cluster(ulong seed) => SessionFixture.Simulate(seed, async program =>
    {
        for (var round = 0; round < 60; round++)
        {
            var test = new ClusterAffinity(program.Random);
            await program.Random.Pick<Func<Task>>(
                test.ChooseAsync, test.ChooseAsync, test.ReplaceAsync, test.ReplaceDuringWriteAsync, test.ShareBalancerAsync,
                test.RefuseListAsync, test.ChangeSettingsAsync, test.UpgradeAsync, test.LearnAddressesAsync)();
            if (round % 3 == 0) await RecoveryScenarios.RunAsync(program.Random, seed);
        }
    });

    /// <summary>Both clusters run the same release.</summary>
    private SessionFixture CreateClient(int addresses)
    {
        var client = new SessionFixture(random, addresses);
        if (_stranger.Founding == 0) client.Cluster.Founding = 0;
        return client;
    }

    /// <summary>The cluster with most of the addresses wins, without a wait for the rest. After a tie, neither gets a request.</summary>
    private async Task ChooseAsync()
    {
        using var client = CreateClient(random.Pick(2, 3, 5));
        client.Nodes[random.Next(2)].Cluster = _stranger;
        if (client.Nodes.Length == 5) client.Nodes[random.Next(2, 5)].Condition = NodeCondition.Hung;
        var end = await client.CallAsync(SessionFixture.CreateRules(_kind, seconds: 1));
        if (client.Nodes.Length == 2) end.RequireFailure(CallFailure.NoQuorum, 1.5);
        else end.RequireSuccess(0.1);
        Check.Equal(0, _stranger.Effects);
    }

    /// <summary>A replacement gets requests only after its trial, when the stay with the first cluster has ended.</summary>
    private async Task ReplaceAsync()
    {
        using var client = CreateClient(random.Pick(1, 1, 3));
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(1.1);
        var stay = client.Session.Home.Epoch;
        foreach (var node in client.Nodes) node.Cluster = _stranger;
        var call = client.CallAsync(SessionFixture.CreateRules(_kind));
        await PassAsync(1.9);
        Check.Equal((0, false), (_stranger.Effects, stay.HasEnded));
        (await call).RequireSuccess(3);
        Check.Equal((1, true), (_stranger.Effects, stay.HasEnded));
        Assert.InRange(client.Channels.Max(channel => channel.Started), 0, 120);
    }

    /// <summary>Neither a retry nor a copy takes a write in doubt to the replacement, at whatever moment the client moves.</summary>
    private async Task ReplaceDuringWriteAsync()
    {
        using var client = CreateClient(random.Pick(1, 1, 3));
        var (hangs, isSlow) = random.Pick((false, false), (true, false), (false, true));
        client.Cluster.Script = async call =>
        {
            client.Cluster.Apply(call);
            foreach (var node in client.Nodes) node.Cluster = _stranger;
            if (isSlow) client.SetAll(NodeCondition.Slow);
            if (hangs) await call.HangAsync();
            throw FakeServer.Reset();
        };
        var end = await client.CallAsync(SessionFixture.CreateRules(RetryMode.Deduplicated));
        end.RequireFailure(CallFailure.ResponseLost, hangs || isSlow ? 10.1 : 4);
        Check.Equal(0, _stranger.Effects);
    }

    /// <summary>The client's cluster still has one of the nodes behind an address, so it is not replaced.</summary>
    private async Task ShareBalancerAsync()
    {
        using var client = CreateClient(1);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(1.1);
        var stay = client.Session.Home.Epoch;
        var route = client.Routes[SessionFixture.GetAddress(0)];
        route.InsertRange(0, Enumerable.Repeat(new FakeServer(_stranger, 1), random.Next(1, 9)));
        await client.CallAsync(SessionFixture.CreateRules(RetryMode.Idempotent, seconds: 0.1));
        await PassAsync(3);
        Check.Equal((0, false), (_stranger.Effects, stay.HasEnded));
    }

    /// <summary>A client that has found few of its nodes asks again soon. Once it knows most, its calls cause no other requests.</summary>
    private async Task LearnAddressesAsync()
    {
        using var client = CreateClient(3);
        client.SetAll(NodeCondition.Down);
        client.Nodes[0].Condition = NodeCondition.Healthy;
        await PassAsync(60);
        await client.RequireServiceAsync(_kind, 0.1);
        client.SetAll(NodeCondition.Healthy);
        var started = client.Channels[1].Started;
        for (var call = 0; call < 4; call++)
        {
            await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
            await PassAsync(5.1);
        }

        Check.Equal((3, started + 1), (client.Session.Home.Current!.Addresses.Length, client.Channels[1].Started));
    }

    /// <summary>Calls work without the list of members. The client learns its cluster once it gets the list.</summary>
    private async Task RefuseListAsync()
    {
        using var client = CreateClient(random.Next(1, 4));
        var denied = new RpcException(new(StatusCode.PermissionDenied, EtcdErrors.Denied));
        client.Cluster.ListError = random.Pick(FakeServer.NoMethod(), FakeServer.Forbidden(), denied);
        await client.RequireServiceAsync(_kind, 0.1);
        var started = client.Channels[0].Started;
        await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
        Check.Equal(started + 1, client.Channels[0].Started);
        client.Cluster.ListError = null;
        await PassAsync(5.1);
        await client.RequireServiceAsync(_kind, 0.1);
        Check.Equal(client.Cluster.Id, client.Session.Home.Current?.Fingerprint.Id);
    }

    /// <summary>Only the addresses of the last valid settings get requests.</summary>
    private async Task ChangeSettingsAsync()
    {
        using var client = CreateClient(3);
        var valid = client.Settings!;
        for (var change = 0; change < 4; change++)
        {
            var first = SessionFixture.GetAddress(random.Next(3));
            string[] picked = [.. client.Routes.Keys.Where(address => address == first || random.OneIn(3))];
            client.Settings = random.OneIn(3) ? random.Pick<string[]?>(null, [], [first, "no://address"]) : picked;
            if (client.Settings == picked) valid = picked;

            // The client may keep its former addresses until its cluster has answered at a new one.
            await PassAsync(1.1);
            await client.RequireServiceAsync(_kind, 0.1);
            await PassAsync(0.6);
            if (random.OneIn(2)) await client.RequireServiceAsync(_kind, 0.1);
            await PassAsync(0.5);
            foreach (var node in client.Nodes) node.Requests = 0;
            await client.RequireServiceAsync(_kind, 0.1);
            Check.SameItems(valid, client.Session.Endpoints.Select(endpoint => endpoint.Address));
            Check.Equal(1, valid.Sum(address => client.Routes[address][0].Requests));
        }

        client.Session.Dispose();
        client.Settings = [.. client.Routes.Keys];
        await PassAsync(1.1);
        client.Session.RefreshEndpoints();
        Assert.All(client.Session.Endpoints, endpoint => Check.That(((FakeChannel)endpoint.Link.Channel).IsDisposed));
    }

    /// <summary>A write that needs a session is refused until the cluster has sessions. The client notices an upgrade.</summary>
    private async Task UpgradeAsync()
    {
        using var client = new SessionFixture(random, random.Next(1, 4));
        client.Cluster.Since = random.Pick<long?>(0, null);
        client.Cluster.Level = 1;
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        var started = client.Channels[0].Started;
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        Check.Equal((started + 1, null), (client.Channels[0].Started, client.Cluster.LastNumber));
        var hasKey = random.OneIn(2);
        var rules = SessionFixture.CreateRules(RetryMode.Deduplicated) with { IdempotencyKey = hasKey ? [1] : null, IsNewMethod = !hasKey };
        Check.Equal(ErrorCode.NeedsUpgrade, (await client.CallAsync(rules)).Error?.Code);
        client.Cluster.Since = 1;
        client.Cluster.Level = 10;
        if (hasKey) (await client.CallAsync(rules)).RequireSuccess(0.1);
        await PassAsync(5.1);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(0.1);
        Assert.NotNull(client.Cluster.LastNumber);
        Check.That(client.Session.Home.Current!.ReportsProgress);
    }
}
