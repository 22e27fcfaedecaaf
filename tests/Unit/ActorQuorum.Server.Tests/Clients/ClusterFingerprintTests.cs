using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using ActorQuorum.LiveSettings;
using ActorQuorum.Server.Tests.Hosting;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>The parts that <see cref="SecondClusterTests"/> cannot reach: HTTP/2, a graceful stop and the generic host.</summary>
public sealed class ClusterFingerprintTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public async Task A_node_serves_only_the_calls_with_its_own_mark(ulong idError, ulong foundingError)
    {
        await using var served = await ServedNode.StartAsync();
        var lease = await served.Node.Leases.GrantAsync(TimeSpan.FromHours(1)).InTime();
        using var endpoint = new Endpoint(served.Address) { Home = new() };
        var own = SeenCluster.From(served.Address, await endpoint.CallAsync(Endpoint.StartClusterProbe, s_timeout));
        var mark = new ClusterFingerprint(own.Fingerprint.Id ^ idError, own.Fingerprint.BootstrapId ^ foundingError);
        endpoint.Home.OnProbed([Describe(mark, served.Address, level: 0)], [served.Address], isHomeServing: true);
        var isOwn = mark == own.Fingerprint;

        using var put = endpoint.Calls.AsyncUnaryCall(EtcdMethods.Put, null, default, new PutRequest { Key = ByteString.CopyFrom(1) });
        using var stream = endpoint.Calls.AsyncDuplexStreamingCall(EtcdMethods.Exchange, null, default);
        var isRenewed = false;
        var request = new LeaseKeepAliveRequest { ID = lease }.ToByteArray();
        var renewal = new UrgentCall(EtcdMethods.LeaseKeepAlive.FullName, request, null, 0, s_timeout, got => isRenewed = got is [_, ..]);
        await Task.Run(() => endpoint.Link.Channel.CallWithoutPool(renewal with { Cluster = mark }));

        foreach (var call in new Task[] { put.ResponseAsync, stream.ResponseStream.MoveNext() })
        {
            var error = (RpcException?)await Record.ExceptionAsync(() => call.InTime());
            (error?.Status.Detail).ShouldBe(isOwn ? null : EtcdErrors.OtherCluster);
        }

        isRenewed.ShouldBe(isOwn);
        (await served.Store.RangeAsync(StoreRange.All)).Count.ShouldBe(isOwn ? 1 : 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(128)]
    [InlineData(ulong.MaxValue)]
    public void The_cluster_id_is_found_in_an_encoded_answer(ulong id) =>
        ResponseHeaders.ReadClusterId(new PutResponse { Header = new() { ClusterId = id, MemberId = 7 } }.ToByteString()).ShouldBe(id);

    [Fact]
    public void A_node_that_waits_for_its_founders_does_not_keep_a_client_from_a_working_cluster()
    {
        var blank = Describe(new(Id: 1, BootstrapId: 0), "a", level: 1);
        var working = Describe(new(Id: 2, BootstrapId: 7), "b", level: 12);
        var home = new HomeCluster();

        home.OnProbed(SeenCluster.Group([blank]), ["a", "b"], isHomeServing: true);

        home.OnProbed(SeenCluster.Group([blank, working]), ["a", "b"], isHomeServing: true)!.Fingerprint.ShouldBe(working.Fingerprint);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(10, false)]
    [InlineData(11, true)]
    public void Only_recent_releases_reauthorize_watches(uint level, bool reauthorizes) =>
        Describe(new(Id: 1, BootstrapId: 7), "a", level).ReauthorizesWatches.ShouldBe(reauthorizes);

    [Fact]
    public async Task A_client_relies_on_the_server_to_reauthorize_watches_only_once_it_has_identified_the_cluster()
    {
        await using var served = await ServedNode.StartAsync();
        await served.ReplaceAsync();
        var store = served.Connect().Store;
        store.Gateway.ReauthorizesWatches.ShouldBeFalse();

        await served.ServeAsync();
        await store.PutAsync("key", "").InTime();

        store.Gateway.ReauthorizesWatches.ShouldBeTrue();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_settings_and_the_store_of_a_host_follow_a_new_connection_string_together()
    {
        await using var first = await ServedNode.StartAsync();
        await using var second = await ServedNode.StartAsync();
        await second.Store.PutAsync("settings/Where", "second").InTime();
        await using var app = await Replica.StartAsync(null, builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quorum", first.Connection)]);
            builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/");
        });
        var stay = app.Get<QuorumStore>().Gateway.Epoch!;

        await first.StopServingAsync();
        app.Configuration["ConnectionStrings:quorum"] = second.Connection;

        await Eventually.ShouldBeAsync(async () => app.Configuration["Where"] == "second", "the settings follow");
        stay.HasEnded.ShouldBeTrue();
        (await app.Get<QuorumStore>().GetAsync("settings/Where").InTime()).ShouldNotBeNull();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_host_whose_connection_string_names_another_running_cluster_warns_and_stays_ready()
    {
        await using var first = await ServedNode.StartAsync();
        await using var second = await ServedNode.StartAsync();
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(null, builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quorum", first.Connection)]);
            builder.AddQuorumClient("quorum").Services.AddHealthChecks().AddActorQuorum();
        }, log);
        await app.Get<QuorumStore>().PutAsync("key", "").InTime();

        app.Configuration["ConnectionStrings:quorum"] = second.Connection;
        await ShouldReportAsync(HealthStatus.Degraded, "The configured endpoints lead to cluster");
        (await app.Get<QuorumStore>().GetAsync("key").InTime()).ShouldNotBeNull();

        app.Configuration["ConnectionStrings:quorum"] = first.Connection;
        await ShouldReportAsync(HealthStatus.Healthy, "The configured endpoints no longer lead to another cluster");

        Task ShouldReportAsync(HealthStatus status, string message) => Eventually.ShouldBeAsync(
            async () => (await app.Get<HealthCheckService>().CheckHealthAsync()).Status == status
                && log.Warnings.Concat(log.Infos).Count(line => line.StartsWith(message, StringComparison.Ordinal)) == 1,
            $"the host is {status}, and has logged once: {message}");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Each_setting_stays_until_an_empty_successor_has_it()
    {
        await using var first = await ServedNode.StartAsync();
        await using var second = await ServedNode.StartAsync();
        await first.Store.PutAsync("settings/Where", "first").InTime();
        await first.Store.PutAsync("settings/Shop/Discount", "10").InTime();
        await using var app = await Replica.StartAsync(null, builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quorum", first.Connection)]);
            builder.AddQuorumClient("quorum").AddQuorumConfiguration("settings/");
        });
        var provider = ((IConfigurationRoot)app.Configuration).Providers.OfType<QuorumConfigurationProvider>().Single();

        await first.StopServingAsync();
        app.Configuration["ConnectionStrings:quorum"] = second.Connection;

        await Eventually.ShouldBeAsync(async () => provider.Problem?.Contains("was replaced") == true, "the problem appears");
        app.Configuration["Where"].ShouldBe("first");
        await second.Store.PutAsync("settings/Other", "").InTime();
        await Eventually.ShouldBeAsync(async () => app.Configuration["Other"] == "", "a new setting arrives");
        app.Configuration["Where"].ShouldBe("first");
        provider.Problem.ShouldNotBeNull();

        await second.Store.PutAsync("settings/Shop", """{"Discount": 20}""").InTime();
        await second.Store.PutAsync("settings/Where", "second").InTime();
        await Eventually.ShouldBeAsync(async () => app.Configuration["Where"] == "second", "the setting follows");
        app.Configuration["Shop:Discount"].ShouldBe("20");
        provider.Problem.ShouldBeNull();
    }

    [Fact]
    public async Task A_node_that_stops_tells_a_quiet_watch_its_revision()
    {
        await using var served = await ServedNode.StartAsync();
        var start = await served.Store.PutAsync("watched", "").InTime();
        await using var watch = served.Connect().Store.WatchAsync(StoreRange.StartingWith("watched"), start).GetAsyncEnumerator();
        await watch.MoveNextAsync().AsTask().InTime();
        await served.CompactAsync();
        await served.CompactAsync();

        await served.DrainAsync();
        await served.StopServingAsync();
        await served.ServeAsync();
        var next = await served.Store.PutAsync("watched", "").InTime();

        await watch.MoveNextAsync().AsTask().InTime();
        watch.Current.Revision.ShouldBe(next);
    }

    private static SeenCluster Describe(ClusterFingerprint cluster, string address, uint level) =>
        new(ClusterLineage.Of(cluster, recorded: null), [address], level);
}
