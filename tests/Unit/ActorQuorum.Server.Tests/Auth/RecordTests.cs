using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Auth;

/// <summary>The audit log and the log of slow requests, with a real node.</summary>
public sealed class RecordTests : IAsyncLifetime, IDisposable
{
    private readonly RecordingLoggers _log = new();
    private readonly ManualTime _time = new();
    private QuorumNode _node = null!;
    private EtcdServer _server = null!;
    private JsonClient _json = null!;
    private WireClient _grpc = null!;

    public async Task InitializeAsync()
    {
        _node = await QuorumNode.StartLocalAsync();
        await _node.Store.GetAsync("ready").InTime();
        var options = new ServerOptions { SlowRequestTime = null, LargeRequestBytes = 2000 };
        _server = await ServerFixture.StartAsync(_node, "127.0.0.1:0", time: _time, server: options, log: _log);
        (_json, _grpc) = (new(_server.Address), new(_server.Address));
    }

    public async Task DisposeAsync()
    {
        _json.Dispose();
        _grpc.Dispose();
        await _server.DisposeAsync();
        await _node.DisposeAsync();
    }

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("auth/user/add", """{"name":"a\"b\n","password":"hidden"}""", """user-add user "a\"b\x0a": done""")]
    [InlineData("auth/user/changepw", """{"name":"root","password":"hidden"}""", """user-passwd user "root": done""")]
    [InlineData("auth/user/grant", """{"user":"x","role":"root"}""", """user-grant-role user "x", role "root": failed with""")]
    [InlineData("auth/role/add", """{"name":"r"}""", """role-add role "r": done""")]
    [InlineData("auth/disable", "{}", "auth-disable authentication: done")]
    [InlineData("cluster/member/remove", """{"ID":"255"}""", "member-remove member ff: failed with")]
    [InlineData("kv/deleterange", """{"key":"YQ==","range_end":"Yg=="}""", """delete-range prefix "a": done""")]
    [InlineData("kv/txn", """{"success":[{"request_delete_range":{"key":"YQ==","range_end":"Yg=="}}]}""", "txn-delete-range prefix")]
    [InlineData("kv/compaction", """{"revision":1}""", "compact history before revision 1: done")]
    [InlineData("maintenance/snapshot", "{}", "backup all data: done")]
    public async Task An_administrative_call_is_recorded_with_its_user_and_address(string path, string body, string line)
    {
        await _node.EnableAuthAsync();
        var token = (await _grpc.CallAsync(TestUsers.Authenticate, TestUsers.Root)).Read(AuthenticateResponse.Parser).Token;

        await _json.PostAsync($"/v3/{path}", body, header: $"Authorization: {token}");

        _log.Lines.Where(each => each.Contains(line, StringComparison.Ordinal)).ShouldHaveSingleItem()
            .ShouldMatch("""\(user "root", from 127.0.0.1:\d+\)$""");
        (_log.Has("hidden") || _log.Has(TestUsers.Root.Password) || _log.Has(token)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("Status", false)]
    [InlineData("Defragment", true)]
    public async Task A_call_without_a_login_is_recorded_unless_it_is_a_probe(string method, bool isRecorded)
    {
        await _node.EnableAuthAsync();

        await _grpc.CallAsync($"/etcdserverpb.Maintenance/{method}", new StatusRequest());

        _log.Has($"Maintenance/{method}: denied").ShouldBe(isRecorded);
    }

    [Fact]
    public async Task An_erasure_is_recorded()
    {
        var change = new JournalChange(new("shop"), 0, new BeginErasureStep(KeyName.Of("cart-7"), RequiresOwnership: true));

        var request = new JournalRequest { Batch = ByteString.CopyFrom(change.Encode().Written) };
        await _grpc.CallAsync("/actorquorum.v1.Writes/ChangeJournal", request);

        _log.Has("""journal-erase journal "shop", id "cart-7":""").ShouldBeTrue();
    }

    [Fact]
    public async Task A_flood_of_wrong_passwords_is_summed_up()
    {
        await _node.EnableAuthAsync();

        for (var i = 0; i < 5; i++)
            await _grpc.CallAsync(TestUsers.Authenticate, new AuthenticateRequest { Name = "root", Password = "x" });
        _time.Advance(LogFloodLimiter.Period);

        _log.Warnings.Where(line => line.Contains("wrong user or password", StringComparison.Ordinal)).Select(line => line[..17])
            .ShouldBe(["login user \"root\"", "4 more in the las"]);
    }

    [Theory]
    [InlineData("direct", "KV/Put key \"k\"")]
    [InlineData("large", "KV/Put key \"k\"")]
    [InlineData("json", "KV/Range key \"k\"")]
    [InlineData("watch", "Watch/Watch key \"k\"")]
    [InlineData("client", "KV/Range key \"k\"")]
    public async Task A_denial_is_recorded_on_each_path(string path, string subject)
    {
        var key = ByteString.CopyFromUtf8("k");
        var hash = ByteString.CopyFrom(PasswordHash.Create("a", 1));
        await _node.ChangeAsync(new() { Kind = AuthChange.Types.Kind.AddUser, User = "a", Secret = hash });
        await _node.EnableAuthAsync();
        using var client = new QuorumClient(QuorumClientOptions.Parse($"{_server.Address};RequestTimeout=60s;User=a;Password=a"));
        var value = ByteString.CopyFromUtf8(string.Concat(Enumerable.Repeat("hidden", path == "large" ? 10_000 : 1)));

        await (path switch
        {
            "json" => (Task)_json.PostAsync("/v3/kv/range", """{"key":"aw=="}"""),
            "watch" => _grpc.OpenAsync(ServerFixture.Watch, new WatchRequest { CreateRequest = new() { Key = key } }),
            "client" => Task.WhenAll(
                Enumerable.Range(0, 50).Select(_ => Assert.ThrowsAsync<QuorumException>(() => client.Store.GetAsync("k")))),
            _ => _grpc.CallAsync(ServerFixture.Put, new PutRequest { Key = key, Value = value }),
        });

        await Eventually.ShouldBeAsync(() => _log.Has($"access {subject}: denied"), "the denial is logged");
        _log.Has("hidden").ShouldBeFalse();
    }

    [Fact]
    public async Task A_large_answer_is_logged_with_its_range_and_its_stages()
    {
        await _node.Store.PutAsync("big/1", new string('v', 3000)).InTime();
        var range = new RangeRequest { Key = ByteString.CopyFromUtf8("big/"), RangeEnd = ByteString.CopyFromUtf8("big0") };

        await _grpc.CallAsync(ServerFixture.Range, new RangeRequest { Key = range.Key });
        await _grpc.CallAsync(ServerFixture.Range, range);

        await Eventually.ShouldBeAsync(() => _log.Has(" took "), "the request is logged");
        _log.Infos.Where(line => line.Contains(" took ", StringComparison.Ordinal)).ShouldHaveSingleItem().ShouldMatch(
            """^KV/Range prefix "big/" took \d+ ms: receiving \d+, cluster \d+, queue 0, reading 0, sending \d+. """
            + @"14 bytes in, 30\d\d out, OK");
    }
}
