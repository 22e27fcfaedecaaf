using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Http;
using ActorQuorum.StateMachine.Auth;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Auth;

public sealed class CallAccessTests : IAsyncLifetime, IDisposable
{
    private const string NoUser = "etcdserver: user name is empty";
    private const string Denied = "etcdserver: permission denied";

    private readonly FakeNode _node = new();
    private readonly RecordingLoggers _log = new();
    private readonly ManualTime _time = new();
    private readonly CallAccess _access;

    public CallAccessTests() => _access = new(_node, _time, audit: new(_log, _time));

    public void Dispose() => _log.Dispose();

    public async Task InitializeAsync()
    {
        await _node.ChangeAsync(new() { Kind = Kind.AddUser, User = "root", Secret = ByteString.CopyFrom(1) });
        await _node.ChangeAsync(new() { Kind = Kind.GrantRole, User = "root", Role = "root" });
        await _node.ChangeAsync(new() { Kind = Kind.AddUser, User = "alice", Secret = ByteString.CopyFrom(1) });
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("/etcdserverpb.Maintenance/Defragment", NoUser, Denied)]
    [InlineData("/etcdserverpb.Maintenance/Snapshot", NoUser, Denied)]
    [InlineData("/etcdserverpb.Maintenance/Hash", NoUser, Denied)]
    [InlineData("/etcdserverpb.Maintenance/MoveLeader", NoUser, Denied)]
    [InlineData("/actorquorum.v1.Solo/Reset", NoUser, Denied)]
    [InlineData("/actorquorum.v1.Debug/Dump", NoUser, Denied)]
    [InlineData("/actorquorum.v1.Revisions/Skip", NoUser, Denied)]
    [InlineData("/a.later.Service/Method", NoUser, Denied)]
    [InlineData("/etcdserverpb.Auth/UserAdd", NoUser, Denied)]
    [InlineData("/etcdserverpb.Auth/UserGrantRole", NoUser, Denied)]
    [InlineData("/etcdserverpb.Cluster/MemberRemove", "", "")]
    [InlineData("/etcdserverpb.KV/Range", "", "")]
    [InlineData("/etcdserverpb.Watch/Watch", "", "")]
    public async Task A_call_needs_root_unless_its_service_checks_permissions_itself(string method, string anonymous, string user)
    {
        (Check(method, null, "")).ShouldBe("", "authentication is disabled");
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        (Check(method, null, "")).ShouldBe(anonymous);
        (Check(method, null, "alice")).ShouldBe(user);
        (Check(method, null, "root")).ShouldBe("");
    }

    [Fact]
    public async Task Every_client_can_log_in()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        Check("/etcdserverpb.Auth/Authenticate", new AuthenticateRequest(), "").ShouldBe("");
    }

    [Fact]
    public async Task Every_user_can_read_status_and_alarms()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        (Check("/etcdserverpb.Maintenance/Status", new StatusRequest(), "")).ShouldBe(NoUser);
        (Check("/etcdserverpb.Maintenance/Status", new StatusRequest(), "alice")).ShouldBe("");
        (Check("/etcdserverpb.Maintenance/Alarm", new AlarmRequest(), "alice")).ShouldBe("");
        var deactivate = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate };
        (Check("/etcdserverpb.Maintenance/Alarm", deactivate, "alice")).ShouldBe(Denied);
        (Check("/etcdserverpb.Maintenance/Alarm", deactivate, "root")).ShouldBe("");
    }

    [Theory]
    [InlineData("authorization", "")]
    [InlineData("authorization", "Bearer ")]
    [InlineData("grpc-metadata-token", "")]
    public async Task A_token_is_found_in_every_header_that_clients_use(string header, string prefix)
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        _access.GetCaller(Context("/", header, prefix + IssueToken("alice"))).User.ShouldBe("alice");
        Should.Throw<RpcException>(() => _access.GetCaller(Context("/", header, prefix + "x"))).Status
            .ShouldBe(new Status(StatusCode.Unauthenticated, "etcdserver: invalid auth token"));
    }

    [Fact]
    public async Task A_certificate_identifies_the_user_unless_there_is_a_token()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        var anonymous = Context("/");
        ((HttpCall)anonymous).Http.Features.Set(new CertificateUser("alice"));
        _access.GetCaller(anonymous).ShouldBe(_access.State.Users["alice"].ToCaller());

        var loggedIn = As("root");
        ((HttpCall)loggedIn).Http.Features.Set(new CertificateUser("alice"));
        _access.GetCaller(loggedIn).User.ShouldBe("root");

        ((HttpCall)anonymous).Http.Features.Set(new CertificateUser("nobody"));
        Should.Throw<RpcException>(() => _access.GetCaller(anonymous)).Status.Detail.ShouldBe(Denied);
    }

    [Fact]
    public async Task Calls_from_deleted_users_are_logged_once_per_user()
    {
        await _node.ChangeAsync(new() { Kind = Kind.AddUser, User = "bob\n", Secret = ByteString.CopyFrom(1) });
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        var (alice, bob) = (IssueToken("alice"), IssueToken("bob\n"));
        await _node.ChangeAsync(new() { Kind = Kind.DeleteUser, User = "alice" });
        await _node.ChangeAsync(new() { Kind = Kind.DeleteUser, User = "bob\n" });
        void Call(string token) => Should.Throw<RpcException>(() => _access.GetCaller(Context("/", "authorization", token)))
            .StatusCode.ShouldBe(StatusCode.Unauthenticated);
        for (var i = 0; i < 100; i++) Call(alice);
        Call(bob);
        Call("x");
        _log.Lines.Count.ShouldBe(2);
        _log.Has("login user \"alice\": its token is for a user who does not exist").ShouldBeTrue();
        _log.Has("\n").ShouldBeFalse();

        _time.Advance(TimeSpan.FromMinutes(10));
        Call(alice);
        _log.Has("99 more in the last minute").ShouldBeTrue();
        _log.Lines.Count.ShouldBe(4);
    }

    [Fact]
    public async Task Unknown_users_do_not_fill_the_log()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        for (var i = 0; i < 1000; i++)
        {
            var call = Context("/");
            ((HttpCall)call).Http.Features.Set(new CertificateUser($"user{i}"));
            Should.Throw<RpcException>(() => _access.GetCaller(call));
        }

        _log.Lines.Count.ShouldBe(100);
    }

    [Theory]
    [InlineData("a!b")]
    [InlineData("grpc-metadata-a!b")]
    public async Task A_header_name_that_is_invalid_in_gRPC_is_ignored(string name)
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        _access.GetCaller(Context("/", name, "1")).ShouldBe(default);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Users_can_log_in_without_a_leader()
    {
        var hash = Google.Protobuf.ByteString.CopyFrom(PasswordHash.Create("apple"));
        await _node.ChangeAsync(new() { Kind = Kind.SetPassword, User = "alice", Secret = hash });
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        _node.Leader = default;
        _node.Failure = new QuorumException(QuorumError.NoLeader, "no leader");
        var passwords = new PasswordQueue();
        var service = new AuthService(_node, _access, passwords);

        var login = await service.Authenticate(new() { Name = "alice", Password = "apple" }, As(""));
        _access.GetCaller(Context("/", "authorization", login.Token)).User.ShouldBe("alice");
        (await Should.ThrowAsync<RpcException>(() => service.Authenticate(new() { Name = "alice", Password = "pear" }, As("")))).StatusCode
            .ShouldBe(StatusCode.InvalidArgument);
    }

    [Fact]
    public async Task Only_root_can_change_the_membership()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        var service = new ClusterService(_node, _access);
        foreach (var (user, error) in new[] { ("", NoUser), ("alice", Denied) })
            (await Should.ThrowAsync<RpcException>(() => service.MemberRemove(new() { ID = 0xB2 }, As(user))))
                .Status.Detail.ShouldBe(error);
        (await service.MemberList(new(), As(""))).Members.Count.ShouldBe(2);
        (await service.MemberRemove(new() { ID = 0xB2 }, As("root"))).Members.Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_watch_needs_permission_for_its_whole_range()
    {
        KeyInterval granted = new("b"u8.ToArray(), "d"u8.ToArray()), more = new("b"u8.ToArray(), "e"u8.ToArray());
        _access.CheckRead(As(""), more).ShouldBeNull("authentication is disabled");
        await _node.ChangeAsync(new() { Kind = Kind.AddRole, Role = "shop" });
        await _node.ChangeAsync(
            new() { Kind = Kind.GrantPermission, Role = "shop", Permission = AuthState.Store(new(KeyAccess.Read, granted)) });
        await _node.ChangeAsync(new() { Kind = Kind.GrantRole, User = "alice", Role = "shop" });
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });

        _access.CheckRead(As("alice"), granted).ShouldBeNull();
        _access.CheckRead(As("alice"), more)!.Error.ShouldBe(Denied);
        _access.CheckRead(As(""), granted)!.Error.ShouldBe(NoUser);
        _access.CheckRead(As("root"), more).ShouldBeNull();
    }

    [Fact]
    public async Task Anonymous_streams_leave_memory_for_the_streams_of_users()
    {
        await _node.ChangeAsync(new() { Kind = Kind.Enable, Secret = Google.Protobuf.ByteString.CopyFrom(1) });
        var streams = new StreamBudgets(new(limitBytes: 80 * Platform.MemoryBudget.StreamBytes), _access);

        CountAccepted(As("")).ShouldBe(10);
        CountAccepted(Context("/", "token", "forged")).ShouldBe(0);
        CountAccepted(As("alice")).ShouldBe(30);

        int CountAccepted(ClientCall call) =>
            Enumerable.Range(0, 100).Count(_ => streams.TryOpen(call) is not null);
    }

    private string IssueToken(string user) => _access.Tokens.Issue(_access.State, _access.State.Users[user]);

    private ClientCall As(string user, string method = "") =>
        user.Length == 0 ? Context(method) : Context(method, "authorization", IssueToken(user));

    private static ClientCall Context(string method, string header = "", string value = "")
    {
        var http = new DefaultHttpContext();
        if (header.Length > 0) http.Request.Headers[header] = value;
        return new HttpCall(http).Begin(method, DateTime.MaxValue, CancellationToken.None);
    }

    private string Check(string method, object? request, string user)
    {
        try
        {
            _access.Check(request, As(user, method));
            return "";
        }
        catch (RpcException refused)
        {
            return refused.Status.Detail;
        }
    }
}
