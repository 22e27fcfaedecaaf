using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>Access to the client port must not be enough to destroy the cluster.</summary>
public sealed class AdministrationTests
{
    private const string LocalAddress = "10.0.0.1";
    private const string RemoteAddress = "10.0.0.9";
    private const string Disarm = "/etcdserverpb.Maintenance/Alarm";

    private readonly FakeNode _node = new();
    private readonly CallAccess _access;

    public AdministrationTests() => _access = new(_node, TimeProvider.System);

    [Theory]
    [InlineData("/actorquorum.v1.Solo/MakeSolo")]
    [InlineData("/actorquorum.v1.Solo/Recover")]
    [InlineData("/actorquorum.v1.Solo/Reset")]
    [InlineData("/actorquorum.v1.Debug/Dump")]
    [InlineData("/etcdserverpb.Maintenance/Snapshot")]
    [InlineData("/etcdserverpb.Maintenance/MoveLeader")]
    [InlineData("/etcdserverpb.Maintenance/Alarm")]
    [InlineData("/etcdserverpb.Auth/UserAdd")]
    [InlineData("/etcdserverpb.Auth/AuthEnable")]
    [InlineData("/a.later.Service/Method")]
    public void Without_users_administrative_calls_only_work_on_the_same_machine(string method)
    {
        object? request = method.EndsWith("/Alarm", StringComparison.Ordinal)
            ? new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate }
            : null;
        var refused = Should.Throw<RpcException>(() => _access.Check(request, Call(method, RemoteAddress)));
        refused.StatusCode.ShouldBe(StatusCode.PermissionDenied);
        refused.Status.Detail.ShouldContain("Run the command there, with only this node in --endpoints, or enable authentication");
        foreach (var address in (string[])["127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1", LocalAddress])
            _access.Check(request, Call(method, address));
    }

    [Fact]
    public void Without_users_administrative_calls_forwarded_by_a_local_proxy_are_refused()
    {
        var call = Call("/actorquorum.v1.Solo/Reset", "127.0.0.1");
        ((HttpCall)call).Http.Request.Headers["X-Forwarded-For"] = RemoteAddress;
        Should.Throw<RpcException>(() => _access.Check(null, call)).StatusCode.ShouldBe(StatusCode.PermissionDenied);
    }

    [Fact]
    public void Without_users_all_other_calls_work_from_any_machine()
    {
        (string Method, object? Request)[] calls =
        [
            ("/etcdserverpb.KV/Put", null), ("/etcdserverpb.Watch/Watch", null), ("/etcdserverpb.Lease/LeaseGrant", null),
            ("/v3lockpb.Lock/Lock", null),
            ("/etcdserverpb.Cluster/MemberList", new MemberListRequest()), ("/etcdserverpb.Maintenance/Status", new StatusRequest()),
            ("/etcdserverpb.Auth/Authenticate", new AuthenticateRequest()), ("/etcdserverpb.Auth/AuthStatus", new AuthStatusRequest()),
            ("/etcdserverpb.Maintenance/Alarm", new AlarmRequest()), ("/etcdserverpb.Maintenance/HashKV", new HashKVRequest()),
            ("/etcdserverpb.Maintenance/Defragment", new DefragmentRequest()),
        ];
        foreach (var (method, request) in calls) _access.Check(request, Call(method, RemoteAddress));
    }

    [Fact]
    public async Task Without_users_members_can_only_be_changed_on_a_members_machine()
    {
        var service = new ClusterService(_node, _access);
        (await Should.ThrowAsync<RpcException>(() => service.MemberRemove(new() { ID = 0xB2 }, Call("", RemoteAddress))))
            .StatusCode.ShouldBe(StatusCode.PermissionDenied);
        (await service.MemberList(new(), Call("", RemoteAddress))).Members.Count.ShouldBe(2);
        (await service.MemberRemove(new() { ID = 0xB2 }, Call("", LocalAddress))).Members.Count.ShouldBe(1);
    }

    [Fact]
    public async Task With_users_only_root_can_send_administrative_calls()
    {
        await _node.ChangeAsync(new() { Kind = Kind.AddUser, User = "root", Secret = ByteString.CopyFrom(1) });
        await _node.ChangeAsync(new() { Kind = Kind.GrantRole, User = "root", Role = "root" });
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = ByteString.CopyFrom(1) });
        var token = _access.Tokens.Issue(_access.State, _access.State.Users["root"]);

        _access.Check(null, Call("/actorquorum.v1.Solo/Reset", RemoteAddress, token));
        Should.Throw<RpcException>(() => _access.Check(null, Call("/actorquorum.v1.Solo/Reset", "127.0.0.1")));
    }

    [Fact]
    public async Task Administrative_calls_and_metrics_can_have_their_own_address()
    {
        await using var fixture = await ServerFixture.OpenAsync(server: new ServerOptions { AdminAddress = "127.0.0.1:0" });
        using var admin = new WireClient(fixture.Server.AdminAddress!);
        using var adminPages = new JsonClient(fixture.Server.AdminAddress!);
        using var pages = new JsonClient(fixture.Server.Address);
        var disarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate };

        (await admin.CallAsync(Disarm, disarm)).Code.ShouldBe(0);
        (await admin.CallAsync(ServerFixture.Status, new StatusRequest())).Code.ShouldBe(0);
        (await admin.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Code.ShouldBe(0);
        (await adminPages.GetAsync("/metrics")).Status.ShouldBe(200);
        var put = await admin.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") });
        (put.Code, put.Message)
            .ShouldBe((7, "actorquorum: this address serves only administrative calls and metrics. Use the client address"));
        (await adminPages.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(403);

        (await fixture.Client.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") })).Code.ShouldBe(0);
        var refused = await fixture.Client.CallAsync(Disarm, disarm);
        (refused.Code, refused.Message!.Contains("server.admin-address", StringComparison.Ordinal)).ShouldBe((7, true));
        (await pages.GetAsync("/metrics")).Status.ShouldBe(404);
        (await pages.GetAsync("/health")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task The_error_for_an_admin_address_in_use_contains_the_address()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var error = await Should.ThrowAsync<IOException>(
            () => ServerFixture.OpenAsync(server: new ServerOptions { AdminAddress = fixture.Server.Address }));
        error.Message.ShouldStartWith($"The admin address {fixture.Server.Address} is in use: ");
    }

    private static ClientCall Call(string method, string from, string? token = null)
    {
        var http = new DefaultHttpContext
        {
            Connection = { RemoteIpAddress = IPAddress.Parse(from), LocalIpAddress = IPAddress.Parse(LocalAddress) },
        };
        if (token is not null) http.Request.Headers.Authorization = token;
        return new HttpCall(http).Begin(method, DateTime.MaxValue, CancellationToken.None);
    }
}
