using System.Net;
using System.Net.Sockets;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.Server.Tests.Endpoints;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A write fails with <see cref="QuorumError.NoLeader"/> only if it had no effect.</summary>
public sealed class ClientErrorTests
{
    [Fact]
    public async Task The_outcome_of_a_write_is_unknown_if_the_connection_to_a_server_without_sessions_breaks()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await using var proxy = new HangingServer(fixture.Server.Address);
        fixture.Node.BlocksRequests = true;
        using var client = Connect(proxy.Address);

        var put = client.Store.PutAsync("a", "1");
        await Eventually.ShouldBeAsync(() => fixture.Node.Proposals > 0, "the write has arrived");
        await proxy.StopAsync();

        (await GetErrorAsync(put)).Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    public async Task The_outcome_of_a_write_is_unknown_after_an_internal_error()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new InvalidOperationException("on purpose");
        using var client = Connect(fixture.Server.Address);
        (await GetErrorAsync(client.Store.PutAsync("a", "1"))).Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    public async Task A_write_is_safe_to_retry_if_its_login_was_interrupted()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await using var proxy = new HangingServer(fixture.Server.Address);
        fixture.Node.BlocksLinearizableQueries = true;
        using var endpoint = new Endpoint(proxy.Address, new Login("root", TestUsers.Root.Password, TimeProvider.System));

        var put = PutAsync(endpoint);
        await Eventually.ShouldBeAsync(() => fixture.Node.BlockedCount > 0, "the login has arrived");
        await proxy.StopAsync();

        (await Should.ThrowAsync<CallFailedException>(() => put.InTime())).Failure.ShouldBe(CallFailure.NotSent);
    }

    [Fact]
    public async Task A_node_that_stops_during_the_handshake_is_not_only_blamed_on_TLS()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var endpoint = new Endpoint($"{listener.LocalEndpoint}");

        var put = PutAsync(endpoint);
        (await listener.AcceptSocketAsync().InTime()).Dispose();

        var error = await Should.ThrowAsync<CallFailedException>(() => put.InTime());
        error.Failure.ShouldBe(CallFailure.NotSent);
        error.Message.ShouldStartWith("it has just stopped, or it does not accept plaintext connections");
    }

    [Theory]
    [InlineData(200)]
    [InlineData(302)]
    [InlineData(405)]
    public async Task A_write_succeeds_at_an_older_host_that_answers_the_method_for_sessions_with_a_page(int status)
    {
        await using var program = await WebProgram.StartAsync(app => app.Use(next => context =>
            context.Request.Path != EtcdMethods.OpenSession.FullName
                ? next(context)
                : Microsoft.AspNetCore.Http.Results.Content("<html></html>", "text/html", statusCode: status).ExecuteAsync(context)));
        using var client = Connect(program.GrpcAddress);

        (await client.Store.PutAsync("a", "1").InTime()).ShouldBe(2);
    }

    [Fact]
    public async Task Concurrent_requests_share_one_login()
    {
        const int Gets = 100;
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync();
        using var client = Connect(fixture.Server.Address, "root");
        var before = fixture.Node.Requests;

        await Task.WhenAll(Enumerable.Range(0, Gets).Select(_ => client.Store.GetAsync("a"))).InTime();

        (fixture.Node.Requests - before).ShouldBe(Gets + 1, "a login makes one query");
    }

    [Fact]
    public async Task Concurrent_writes_with_a_rejected_token_succeed_after_one_new_login()
    {
        const int Puts = 50;
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Node.EnableAuthAsync();
        using var client = Connect(fixture.Server.Address, "root");
        await client.Store.GetAsync("a").InTime();
        await fixture.Node.SetPasswordAsync(TestUsers.Root.Password);
        var before = fixture.Node.Requests;

        await Task.WhenAll(Enumerable.Range(0, Puts).Select(_ => client.Store.PutAsync("a", "1"))).InTime();

        (fixture.Node.Requests - before).ShouldBe(Puts + 1, "a login makes one query");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_request_does_not_wait_for_a_login_at_a_node_that_hangs()
    {
        await using var hung = await ServerFixture.OpenAsync();
        await using var healthy = await ServerFixture.OpenAsync();
        hung.Node.BlocksRequests = true;
        using var client = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [hung.Server.Address, healthy.Server.Address], User = "root", RequestTimeout = TimeSpan.FromSeconds(30),
        });

        await Task.WhenAll(client.Store.PutAsync("a", "1"), client.Store.PutAsync("b", "1")).InTime();

        hung.Node.BlockedCount.ShouldBeLessThanOrEqualTo(1);
    }

    private static Task<ByteString> PutAsync(Endpoint endpoint) => endpoint.CallAsync(
        static (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Encoded("KV", "Put"), null, options, ByteString.Empty),
        Eventually.Deadline);

    private static QuorumClient Connect(string address, string? user = null) => new(new QuorumClientOptions
    {
        Endpoints = [address], User = user, Password = TestUsers.Root.Password, RequestTimeout = Eventually.Deadline,
    });

    private static Task<QuorumException> GetErrorAsync(Task call) => Should.ThrowAsync<QuorumException>(() => call.InTime());
}
