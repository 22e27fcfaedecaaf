using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Client.Watches;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.Server.Tests.Listening;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>Covers what the client's simulation replaces: HTTP/2, and the sources of credentials.</summary>
public sealed class ReconnectionTests
{
    [Fact]
    public async Task Running_calls_and_streams_outlive_the_replacement_of_their_connection()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var dials = 0;
        var dialer = new Dialer(
            new($"http://quorum.invalid:{IPEndPoint.Parse(fixture.Server.Address).Port}"), null, TlsSettingNames.Default)
        {
            ResolveAsync = (_, _) =>
            {
                Interlocked.Increment(ref dials);
                return Task.FromResult<IPAddress[]>([IPEndPoint.Parse(fixture.Server.Address).Address]);
            },
        };
        using var channel = new HttpChannel(dialer, tokens: null, maxResponseBytes: null);
        using var watch = channel.Calls.AsyncDuplexStreamingCall(EtcdMethods.Watch, null, default);
        await PingAsync();
        fixture.Node.BlocksRequests = true;
        using var running = AskStatus();
        await Eventually.ShouldBeAsync(() => fixture.Node.BlockedCount > 0, "the call has arrived");

        channel.Reconnect();
        fixture.Node.BlocksRequests = false;

        await AskStatus().ResponseAsync;
        await PingAsync();
        watch.Dispose();
        fixture.Node.Release();
        await running.ResponseAsync;
        dials.ShouldBe(2);

        AsyncUnaryCall<StatusResponse> AskStatus() =>
            channel.Calls.AsyncUnaryCall(EtcdMethods.Status, null, new(deadline: DateTime.UtcNow + Eventually.Deadline), new());

        async Task PingAsync()
        {
            await watch.RequestStream.WriteAsync(WatchHeartbeat.Ping);
            (await watch.ResponseStream.MoveNext().InTime()).ShouldBeTrue();
            (watch.ResponseStream.Current is { Created: true, Canceled: true }).ShouldBeTrue();
        }
    }

    [Fact]
    public async Task Each_connection_begins_with_the_next_address_of_a_name()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        IPAddress[] addresses = [IPAddress.IPv6Loopback, IPAddress.Loopback];
        var dialer = new Dialer(new($"http://quorum.invalid:{((IPEndPoint)listener.LocalEndpoint).Port}"), null, TlsSettingNames.Default)
        {
            ResolveAsync = (_, _) => Task.FromResult(addresses),
        };

        await using var afterRefusal = await dialer.ConnectAsync(number: 0, default);

        Dialer.Rotate(addresses, number: 3).ShouldBe([IPAddress.Loopback, IPAddress.IPv6Loopback]);
    }

    [Fact]
    public async Task A_host_logs_in_with_the_password_that_its_configuration_has_now()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        Configure(TestUsers.Root.Password);
        builder.AddQuorumClient("quorum");
        using var host = builder.Build();
        var store = host.Services.GetRequiredService<QuorumClient>().Store;
        await store.PutAsync("a", "1");

        await fixture.Node.SetPasswordAsync("changed");
        Configure("changed");

        (await store.GetAsync("a")).ShouldNotBeNull();

        void Configure(string password) =>
            builder.Configuration["ConnectionStrings:quorum"] =
                $"{fixture.Server.Address};RequestTimeout=60s;User=root;Password={password}";
    }

    [Fact]
    public async Task A_renewed_certificate_is_used_for_the_next_connection()
    {
        await using var fixture = await TlsServerFixture.OpenAsync(ClientCertificates.Required);
        var folder = Path.GetDirectoryName(fixture.Certificate);
        Issue(until: TlsServerFixture.Start.AddMinutes(1));
        using var client = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [fixture.Server.Address], AuthorityFile = $"{folder}/ca.crt", CertificateFile = $"{folder}/shop.pem",
        });
        await Should.ThrowAsync<QuorumException>(client.Store.GetAsync("a"));

        Issue(TlsServerFixture.End);

        await Eventually.ShouldBeAsync(async () => await Record.ExceptionAsync(() => client.Store.GetAsync("a")) is null, "a get works");

        void Issue(DateTimeOffset until)
        {
            using var certificate = fixture.Authority.IssueForUser("shop", TlsServerFixture.Start, until);
            using var key = certificate.GetECDsaPrivateKey()!;
            File.WriteAllText($"{folder}/shop.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        }
    }

    [Fact]
    public async Task A_renewal_without_the_pool_works_over_TLS_and_only_for_a_live_lease()
    {
        await using var fixture = await TlsServerFixture.OpenAsync();
        await using var node = await QuorumNode.StartLocalAsync();
        var lease = await node.Leases.GrantAsync(TimeSpan.FromHours(1));
        await using var server =
            await ServerFixture.StartAsync(node, "127.0.0.1:0", server: new() { Tls = new() { Certificate = fixture.Certificate } });
        var tls = TlsClient.Read($"{Path.GetDirectoryName(fixture.Certificate)}/ca.crt", null, null, TlsSettingNames.Default);
        var dialer = new Dialer(new($"https://{server.Address}"), tls, TlsSettingNames.Default);

        (await RenewAsync(lease)).ShouldBeTrue();
        (await RenewAsync(lease + 1)).ShouldBeFalse();

        // Without authentication, the node ignores the token. Its length needs several bytes.
        Task<bool> RenewAsync(long id) => Scheduler.RunOnNewThread(() =>
        {
            var request = new LeaseKeepAliveRequest { ID = id }.ToByteArray();
            var call = new UrgentCall(EtcdMethods.LeaseKeepAlive.FullName, request, new('t', 300), 0, Eventually.Deadline, _ => { });
            return LeaseKeepAliveResponse.Parser.ParseFrom(BlockingCall.Send(dialer, call)).TTL > 0;
        });
    }

    [Fact]
    public async Task When_authentication_begins_only_the_watches_of_permitted_users_continue()
    {
        await using var served = await ServedNode.StartAsync();
        var revision = await served.Store.PutAsync("own/secret", "first");
        var alice = served.Connect(";User=alice;Password=a").Store;
        await using var permitted = alice.WatchAsync(StoreRange.Of("own/secret"), revision).GetAsyncEnumerator();
        await using var tooWide = alice.WatchAsync(StoreRange.All, revision).GetAsyncEnumerator();
        await using var anonymous = served.Connect("").Store.WatchAsync(StoreRange.Of("own/secret"), revision).GetAsyncEnumerator();
        foreach (var watch in new[] { permitted, tooWide, anonymous }) await watch.MoveNextAsync().AsTask().InTime();

        await served.AddAliceAsync("own/");
        await served.Store.PutAsync("own/secret", "second");

        (await permitted.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
        foreach (var watch in new[] { tooWide, anonymous })
            await Should.ThrowAsync<QuorumException>(() => watch.MoveNextAsync().AsTask().InTime());
    }

    [Theory]
    [InlineData(nameof(Kind.DeleteUser))]
    [InlineData(nameof(Kind.SetPassword))]
    [InlineData(nameof(Kind.DeleteUser), nameof(Kind.AddUser), nameof(Kind.GrantRole))]
    [InlineData(nameof(Kind.RevokeRole))]
    [InlineData(nameof(Kind.DeleteRole))]
    public async Task A_user_who_loses_access_gets_no_more_events(params string[] changes)
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        var revision = await served.Store.PutAsync("own/secret", "first");
        var store = served.Connect(";User=alice;Password=a").Store;
        await using var watch = store.WatchAsync(StoreRange.Of("own/secret"), revision).GetAsyncEnumerator();
        await watch.MoveNextAsync().AsTask().InTime();

        foreach (var change in changes)
            await served.Node.ChangeAsync(new() { Kind = Enum.Parse<Kind>(change), User = "alice", Role = "own" });
        await served.Store.PutAsync("own/secret", "second");

        var error = await Should.ThrowAsync<QuorumException>(() => watch.MoveNextAsync().AsTask().InTime());
        error.Cause.ShouldBe(FailureCause.NotPermitted);
    }
}
