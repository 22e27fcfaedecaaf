using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.Tests.StateMachine.Auth;

public sealed class AccessRulesTests
{
    private const string Denied = "7 etcdserver: permission denied";

    private readonly AuthFixture _fixture = AuthFixture.Enabled();

    // The user may read r..s, write w..x, and do both with b..c.
    [Theory]
    [InlineData("""{"requestRange":{"key":"cg=="}}""", true)] // r
    [InlineData("""{"requestRange":{"key":"cg==","rangeEnd":"cw=="}}""", true)] // r..s
    [InlineData("""{"requestRange":{"key":"cg==","rangeEnd":"dA=="}}""", false)] // r..t
    [InlineData("""{"requestRange":{"key":"cg==","rangeEnd":"AA=="}}""", false)] // r and all later keys
    [InlineData("""{"requestRange":{"key":"dw=="}}""", false)] // w
    [InlineData("""{"requestPut":{"key":"dw=="}}""", true)] // w
    [InlineData("""{"requestPut":{"key":"cg=="}}""", false)] // r
    [InlineData("""{"requestPut":{"key":"dw==","prevKv":true}}""", false)]
    [InlineData("""{"requestPut":{"key":"Yg==","prevKv":true}}""", true)] // b
    [InlineData("""{"requestDeleteRange":{"key":"dw==","rangeEnd":"eA=="}}""", true)] // w..x
    [InlineData("""{"requestDeleteRange":{"key":"dw==","rangeEnd":"eQ=="}}""", false)] // w..y
    [InlineData("""{"requestDeleteRange":{"key":"dw==","prevKv":true}}""", false)]
    [InlineData("""{"requestDeleteRange":{"key":"Yg==","prevKv":true}}""", true)]
    [InlineData("""{"requestTxn":{"compare":[{"key":"cg=="}],"success":[{"requestPut":{"key":"dw=="}}]}}""", true)]
    [InlineData("""{"requestTxn":{"compare":[{"key":"dw=="}]}}""", false)]
    [InlineData("""{"requestTxn":{"compare":[{"key":"cg==","rangeEnd":"dA=="}]}}""", false)]
    [InlineData("""{"requestTxn":{"failure":[{"requestPut":{"key":"cg=="}}]}}""", false)]
    [InlineData("""{"requestTxn":{"success":[{"requestTxn":{"success":[{"requestPut":{"key":"cg=="}}]}}]}}""", false)]
    [InlineData("""{"requestTxn":{"success":[{"requestTxn":{"compare":[{"key":"dw=="}]}}]}}""", false)]
    public void Requests_need_permissions_for_all_their_keys(string operation, bool isPermitted)
    {
        var caller = _fixture.Add("alice", (KeyAccess.Read, "r", "s"), (KeyAccess.Write, "w", "x"), (KeyAccess.ReadWrite, "b", "c"));
        var request = JsonParser.Default.Parse<RequestOp>(operation);

        // Send the request both on its own and inside a transaction.
        var txn = new TxnRequest { Success = { request } };
        Error(Send(request, caller)).ShouldBe(isPermitted ? "" : Denied);
        Error(_fixture.Apply(CommandKind.Txn, txn, caller)).ShouldBe(isPermitted ? "" : Denied);
        Error(Send(request, _fixture.GetCaller("root"))).ShouldBe("");
        Error(Send(request, Caller.Process)).ShouldBe("");
        Error(Send(request, default)).ShouldBe("3 etcdserver: user name is empty");
    }

    [Fact]
    public void Only_root_can_compact_or_call_processors_or_change_users()
    {
        var alice = _fixture.Add("alice", (KeyAccess.ReadWrite, "\0", "\0"));

        // As a change of users, these bytes delete a user who does not exist.
        var request = new CompactionRequest { Revision = 4 };
        foreach (var kind in new[] { CommandKind.Compact, CommandKind.Process, CommandKind.Auth })
        {
            Error(_fixture.Apply(kind, request, alice)).ShouldBe(Denied);
            Error(_fixture.Apply(kind, request, _fixture.GetCaller("root"))).ShouldNotBe(Denied);
        }
    }

    [Fact]
    public void A_write_fails_if_its_permission_is_revoked_first()
    {
        var alice = _fixture.Add("alice", (KeyAccess.Write, "a", ""));
        _fixture.Put("a", alice).IsSuccess.ShouldBeTrue();
        _fixture.MustApply("role revoke alice a");
        Error(_fixture.Put("a", alice)).ShouldBe(Denied);
        _fixture.Store.Revision.ShouldBe(2);
    }

    [Theory]
    [InlineData("user password alice")]
    [InlineData("user delete alice; user add alice; user grant alice alice")]
    public void Commands_sent_with_old_credentials_are_refused(string changes)
    {
        var alice = _fixture.Add("alice", (KeyAccess.Write, "a", ""));
        _fixture.MustApply(changes.Split("; "));
        Error(_fixture.Put("a", alice)).ShouldBe("3 etcdserver: revision of auth store is old");
        Error(_fixture.Put("a", _fixture.GetCaller("alice"))).ShouldBe("");
    }

    [Fact]
    public void Writes_without_a_user_are_refused_once_authentication_is_enabled()
    {
        _fixture.MustApply("disable");
        _fixture.Put("a", default).IsSuccess.ShouldBeTrue();
        _fixture.MustApply("enable");
        Error(_fixture.Put("a", default)).ShouldBe("3 etcdserver: user name is empty");
    }

    [Fact]
    public void Revoking_a_permission_does_not_affect_reads_from_an_earlier_view()
    {
        var alice = _fixture.Add("alice", (KeyAccess.Read, "a", ""));
        var before = _fixture.Store.View;
        _fixture.MustApply("role revoke alice a");
        var query = Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("a") }, alice);
        Error(before.Query(query)).ShouldBe("");
        Error(_fixture.Store.View.Query(query)).ShouldBe(Denied);
    }

    [Fact]
    public void Using_a_lease_requires_permission_for_its_attached_keys()
    {
        var (alice, bob) = (_fixture.Add("alice", (KeyAccess.ReadWrite, "a", "")), _fixture.Add("bob", (KeyAccess.ReadWrite, "b", "")));
        Error(Lease(LeaseRequests.Grant(7, 60, default))).ShouldBe("3 etcdserver: user name is empty");
        Error(Lease(LeaseRequests.Grant(7, 60, alice))).ShouldBe("");
        Error(Put("a", alice)).ShouldBe("");
        Error(Put("b", bob)).ShouldBe(Denied);
        Error(Lease(LeaseRequests.Revoke(7, bob))).ShouldBe(Denied);
        var cases = new[] { (alice, ""), (bob, Denied), (_fixture.GetCaller("root"), ""), (default, "3 etcdserver: user name is empty") };
        foreach (var (caller, error) in cases)
            foreach (var query in new[] { LeaseRequests.Keys(7, caller), LeaseRequests.All(caller), LeaseRequests.Access(7, caller) })
                Error(_fixture.Store.View.Query(query)).ShouldBe(error);
        Error(Lease(LeaseRequests.Revoke(7, alice))).ShouldBe("");

        CommandResult Lease(ReadOnlyMemory<byte> command) => _fixture.Store.Apply(1, command);
        CommandResult Put(string key, Caller caller) =>
            _fixture.Apply(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Lease = 7 }, caller);
    }

    /// <summary>Every node applies the request, so its cost must not be O(puts × keys).</summary>
    [Fact]
    public void The_permission_check_for_a_lease_does_not_visit_all_its_keys()
    {
        const int Ranges = 200;
        var alice = _fixture.Add("alice", [.. Enumerable.Range(0, Ranges).Select(i => (KeyAccess.Write, $"{i:000}/", $"{i:000}0"))]);
        _fixture.Store.Apply(1, LeaseRequests.Grant(7, 60, Caller.Process));
        for (var i = 0; i < 100 * Ranges; i++)
            Error(_fixture.Apply(CommandKind.Put, Put($"{i % Ranges:000}/{i}"), Caller.Process)).ShouldBe("");
        var puts = Enumerable.Range(0, 100).Select(i => new RequestOp { RequestPut = Put($"000/{i}") });
        var txn = Command.Encode(CommandKind.Txn, new TxnRequest { Success = { puts } }, alice);

        Check().ShouldBeNull();
        var before = GC.GetAllocatedBytesForCurrentThread();
        Check().ShouldBeNull();
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(200_000);

        _fixture.MustApply("role revoke alice 199/ 1990");
        Error(_fixture.Store.Apply(1, txn)).ShouldBe(Denied);

        static PutRequest Put(string key) => new() { Key = ByteString.CopyFromUtf8(key), Lease = 7 };

        Rejection? Check()
        {
            Command.TryDecode(txn, out var kind, out var request, out var caller).ShouldBeTrue();
            return AccessRules.Check(_fixture.State, caller, kind, request, _fixture.Store.View.Index);
        }
    }

    [Fact]
    public void Leases_expire_regardless_of_permissions()
    {
        _fixture.Store.Apply(1, LeaseRequests.Grant(7, 60, Caller.Process));
        _fixture.Store.Apply(2, LeaseRequests.Expire([7])).IsSuccess.ShouldBeTrue();
        _fixture.Store.View.Query(LeaseRequests.Keys(7, Caller.Process)).Code.ShouldBe(5);
    }

    [Fact]
    public void An_invalid_request_gets_a_validation_error_instead_of_a_permission_error()
    {
        var alice = _fixture.Add("alice", (KeyAccess.Read, "a", ""));
        Error(_fixture.Apply(CommandKind.Put, new PutRequest(), alice)).ShouldBe("3 etcdserver: key is not provided");
    }

    [Theory]
    [InlineData("02")]
    [InlineData("0201")]
    [InlineData("0201FFFFFF7F0000000000000000")]
    [InlineData("0201FFFFFFFF0000000000000000")]
    [InlineData("0201010000000000000000000000")]
    [InlineData("0401")]
    public void A_command_with_a_malformed_prefix_cannot_be_decoded(string command) =>
        Command.TryDecode(Convert.FromHexString(command), out _, out _, out _).ShouldBeFalse();

    private static string Error(CommandResult result) => result.IsSuccess ? "" : $"{result.Code} {result.Error}";

    private CommandResult Send(RequestOp request, Caller caller) => request.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange =>
            _fixture.Store.View.Query(Command.Encode(CommandKind.Range, request.RequestRange, caller)),
        RequestOp.RequestOneofCase.RequestPut => _fixture.Apply(CommandKind.Put, request.RequestPut, caller),
        RequestOp.RequestOneofCase.RequestDeleteRange => _fixture.Apply(CommandKind.DeleteRange, request.RequestDeleteRange, caller),
        _ => _fixture.Apply(CommandKind.Txn, request.RequestTxn, caller),
    };
}
