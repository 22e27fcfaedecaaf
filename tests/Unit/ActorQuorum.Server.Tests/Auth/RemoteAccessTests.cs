using System.Net.Http.Headers;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>A client counts as remote here because it sends a proxy's header. AddressTests has clients with other addresses.</summary>
public sealed class RemoteAccessTests
{
    private const string Remote = "X-Forwarded-For";
    private const string Remedy = "set server.insecure = true";
    private const string Put = """{"key":"aw=="}""";

    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");

    public static TheoryData<string, IMessage> Calls => new()
    {
        { ServerFixture.Put, new PutRequest { Key = s_key } },
        { ServerFixture.Range, new RangeRequest { Key = s_key, Serializable = true } },
        { ServerFixture.DeleteRange, new DeleteRangeRequest { Key = s_key } },
        { ServerFixture.Watch, new WatchRequest { CreateRequest = new() { Key = s_key } } },
        { ServerFixture.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = 7 } },
        { ServerFixture.Status, new StatusRequest() },
        { "/actorquorum.v1.Calls/Exchange", new CallBatch() },
        { "/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest() },
        { "/etcdserverpb.Auth/UserAdd", new AuthUserAddRequest { Name = "root" } },
    };

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task An_unprotected_port_rejects_a_remote_call_and_says_what_to_do(string path, IMessage request)
    {
        var node = new FakeNode();
        await using var server = await ServerFixture.StartAsync(node, "0.0.0.0:0", server: new() { AllowsRemoteAdministration = true });
        using var client = new WireClient(GetLoopback(server));

        var reply = await CallRemotelyAsync(client, path, request).InTime();

        (reply.Code, node.Requests).ShouldBe((14, 0));
        reply.Message.ShouldNotBeNull().ShouldStartWith("actorquorum: try again: n1 rejects clients on other machines");
        reply.Message.ShouldContain(Remedy);
    }

    [Fact]
    public async Task A_Go_client_is_sent_to_the_other_members_unless_they_reject_it_too()
    {
        var node = new FakeNode();
        await using var server = await ServerFixture.StartAsync(node, "0.0.0.0:0");
        using var client = new WireClient(GetLoopback(server)) { UserAgent = "grpc-go/1.60" };
        var put = new PutRequest { Key = s_key };

        (await CallRemotelyAsync(client, ServerFixture.Put, put)).Message.ShouldBe("there is no connection available");

        node.Problems = [new(node.Members[1].Id, ProblemKind.RemoteClientsRejected.ToName(), "", "")];
        (await CallRemotelyAsync(client, ServerFixture.Put, put)).Message.ShouldNotBeNull().ShouldContain(Remedy);
    }

    [Theory]
    [InlineData("0.0.0.0:0", true)]
    [InlineData("127.0.0.1:0", false)]
    public async Task A_node_that_is_insecure_or_listens_on_loopback_is_ready_and_serves_everybody(string address, bool isInsecure)
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await ServerFixture.StartAsync(node, address, server: new ServerOptions { IsInsecure = isInsecure });
        using var client = new JsonClient(GetLoopback(server));

        (await client.PostAsync("/v3/kv/put", Put, header: Remote)).Status.ShouldBe(200);
        node.Status.GetProblem().ShouldBeNull();
    }

    [Fact]
    public async Task An_unprotected_node_is_ready_and_open_only_while_authentication_is_enabled()
    {
        await using var node = await QuorumNode.StartLocalAsync();
        await using var server = await ServerFixture.StartAsync(node, "0.0.0.0:0");
        using var client = new JsonClient(GetLoopback(server));
        await ShouldBeClosedAsync();

        await node.EnableAuthAsync();
        node.Status.GetProblem().ShouldBeNull();
        (await client.PostAsync("/v3/auth/authenticate", """{"name":"root","password":"secret"}""", header: Remote)).Status.ShouldBe(200);

        await node.ChangeAsync(new() { Kind = StateMachine.Auth.Stored.AuthChange.Types.Kind.Disable });
        await ShouldBeClosedAsync();

        await server.StopAsync();
        node.Status.GetProblem().ShouldBeNull();

        async Task ShouldBeClosedAsync()
        {
            (await client.PostAsync("/v3/kv/put", Put)).Status.ShouldBe(200);
            (await client.PostAsync("/v3/kv/put", Put, header: Remote)).Status.ShouldBe(503);
            (await client.PostAsync("/v3/cluster/member/list", "{}", header: Remote)).Status.ShouldBe(200);
            (await client.GetAsync("/livez")).Status.ShouldBe(200);
            (await client.GetAsync("/readyz")).ToString().ShouldContain(Remedy);
        }
    }

    private static string GetLoopback(EtcdServer server) => server.Address.Replace("0.0.0.0", "127.0.0.1", StringComparison.Ordinal);

    private static Task<WireReply> CallRemotelyAsync(WireClient client, string path, IMessage request)
    {
        var content = new ByteArrayContent(WireClient.Frame(request));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        return client.SendAsync(HttpMethod.Post, path, content, header: Remote);
    }
}
