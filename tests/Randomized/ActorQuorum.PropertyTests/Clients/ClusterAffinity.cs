using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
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
                test.RefuseListAsync, test.ChangeSettingsAsync, test.UpgradeAsync, test.LearnAddressesAsync, test.NameOtherClusterAsync)();
        }
    });

    /// <summary>Both clusters are etcd, or neither is (docs/reference/client-failover.md, "Limitations").</summary>
    private SessionFixture CreateClient(int addresses)
    {
        var client = new SessionFixture(random, addresses);
        if (_stranger.Founding == 0) client.Cluster.Founding = 0;
        return client;
    }

    /// <summary>The cluster at most addresses wins, after a short wait for the rest. After a tie, neither gets a request.</summary>
    private async Task ChooseAsync()
    {
        using var client = CreateClient(random.Pick(2, 3, 5));
        client.Nodes[random.Next(2)].Cluster = _stranger;
        if (client.Nodes.Length == 5) client.Nodes[random.Next(2, 5)].Condition = NodeCondition.Hung;
        var end = await client.CallAsync(SessionFixture.CreateRules(_kind, seconds: 1));
        if (client.Nodes.Length == 2) end.RequireFailure(CallFailure.NoQuorum, 1.5);
        else end.RequireSuccess(client.Nodes.Length == 5 ? 0.3 : 0.1);
        Check.Equal(0, _stranger.Effects);
    }

    /// <summary>
    /// Another cluster takes all addresses. The client follows a replacement at once, and any cluster after the trial period if its own was
    /// in memory. Otherwise it stays.
    /// </summary>
    private async Task ReplaceAsync()
    {
        using var client = CreateClient(random.Pick(1, 1, 3));
        client.Cluster.IsInMemory = client.Cluster.Founding != 0 && random.OneIn(2);
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(1.1);
        var stay = client.Session.Home.Epoch;
        var next = random.Pick(_stranger, client.Cluster.Derive(ClusterIntent.Recover, 7), client.Cluster.Derive(ClusterIntent.Fork, 7));
        var isReplacement = next.Record is { IsFork: false };
        foreach (var node in client.Nodes) node.Cluster = next;
        var call = client.CallAsync(SessionFixture.CreateRules(_kind));
        await PassAsync(4.9);
        Check.Equal((isReplacement ? 1 : 0, isReplacement), (next.Effects, stay.HasEnded));
        var follows = isReplacement || client.Cluster.IsInMemory;
        if (follows) (await call).RequireSuccess(isReplacement ? 1 : 6);
        else Check.That((await call).Error!.Message.Contains("belongs to another cluster", StringComparison.Ordinal));
        Check.Equal((follows ? 1 : 0, follows), (next.Effects, stay.HasEnded));
        Assert.InRange(client.Channels.Max(channel => channel.Started), 0, 300);
    }

    /// <summary>Changed settings that lead to another cluster cause a warning, and apply once the old cluster no longer serves.</summary>
    private async Task NameOtherClusterAsync()
    {
        using var client = CreateClient(3);
        await client.RequireServiceAsync(_kind, 0.1);
        var original = client.Settings;
        client.Routes["other:2379"] = [new(_stranger, 1)];
        client.Settings = ["other:2379"];
        await KeepReadingAsync(seconds: 3);
        Check.That(client.Session.Home.Mismatch.Warning is not null);

        client.SetAll(NodeCondition.Down);
        await KeepReadingAsync(seconds: 2);
        client.SetAll(NodeCondition.Healthy);
        await KeepReadingAsync(seconds: 6);
        Check.Equal(client.Cluster.Id, client.Session.Home.Current!.Fingerprint.Id);

        var isUndone = random.OneIn(2);
        if (isUndone) client.Settings = original;
        else client.SetAll(random.Pick(NodeCondition.Down, NodeCondition.Hung, NodeCondition.Leaderless));
        await KeepReadingAsync(seconds: 20);
        var home = client.Session.Home;
        Check.Equal((isUndone ? client.Cluster.Id : _stranger.Id, null), (home.Current!.Fingerprint.Id, home.Mismatch.Warning));

        async Task KeepReadingAsync(int seconds)
        {
            for (var startedAt = Scheduler.Time.GetTimestamp(); Scheduler.Time.GetElapsedTime(startedAt).TotalSeconds < seconds;)
            {
                await Task.WhenAny(client.Session.Runner.CallAsync(
                    (endpoint, options) => SessionFixture.Start(endpoint, options, ByteString.Empty),
                    SessionFixture.CreateRules(RetryMode.Idempotent, Math.Min(seconds, 5))));
                await PassAsync(0.5);
            }
        }
    }

    /// <summary>Neither a retry nor a copy takes a write in doubt to the replacement, at whatever moment the client moves.</summary>
    private async Task ReplaceDuringWriteAsync()
    {
        using var client = CreateClient(random.Pick(1, 1, 3));
        var (hangs, isSlow) = random.Pick((false, false), (true, false), (false, true));
        var replacement = client.Cluster.Derive(ClusterIntent.Recover, 7);
        client.Cluster.Script = async call =>
        {
            client.Cluster.Apply(call);
            foreach (var node in client.Nodes) node.Cluster = replacement;
            if (isSlow) client.SetAll(NodeCondition.Slow);
            if (hangs) await call.HangAsync();
            throw FakeServer.Reset();
        };
        var end = await client.CallAsync(SessionFixture.CreateRules(RetryMode.Deduplicated));
        end.RequireFailure(CallFailure.ResponseLost, hangs || isSlow ? 10.1 : 4);
        Check.Equal(0, replacement.Effects);
    }

    /// <summary>The client's cluster still has one of the nodes behind an address, so it is kept, even in memory.</summary>
    private async Task ShareBalancerAsync()
    {
        using var client = CreateClient(1);
        client.Cluster.IsInMemory = true;
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        await PassAsync(1.1);
        var stay = client.Session.Home.Epoch;
        var route = client.Routes[SessionFixture.GetAddress(0)];
        route.InsertRange(0, Enumerable.Repeat(new FakeServer(_stranger, 1), random.Next(1, 9)));
        await client.CallAsync(SessionFixture.CreateRules(RetryMode.Idempotent, seconds: 0.1));
        await PassAsync(6);
        Check.Equal((0, false), (_stranger.Effects, stay.HasEnded));
    }

    /// <summary>A client that has found few of its nodes asks again soon. Once it knows all, its calls cause no other requests.</summary>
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
