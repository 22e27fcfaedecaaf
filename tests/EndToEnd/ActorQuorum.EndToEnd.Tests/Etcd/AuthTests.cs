using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>Sends the same JSON requests about users and roles to a real etcd and to a node. Status and body must be equal.</summary>
public sealed partial class AuthTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Anonymous = "";

    // In base64, YQ== is a, Yg== is b, Yw== is c and eA== is x. The user alice may read and write [a, b), and read c.
    private static readonly (string Path, string Body)[] s_requests =
    [
        ("kv/put", """{"key":"YQ=="}"""),
        ("kv/put", """{"key":"eA=="}"""),
        ("kv/put", """{"key":"Yw=="}"""),
        ("kv/put", """{"key":"YQ==","prev_kv":true}"""),
        ("kv/range", """{"key":"YQ==","range_end":"Yg=="}"""),
        ("kv/range", """{"key":"YQ==","range_end":"Yw=="}"""),
        ("kv/range", """{"key":"YQ==","range_end":"AA=="}"""),
        ("kv/range", """{"key":"Yw==","serializable":true}"""),
        ("kv/range", """{"key":"eA==","serializable":true}"""),
        ("kv/deleterange", """{"key":"Yw=="}"""),
        ("kv/deleterange", """{"key":"YWE=","range_end":"YWI=","prev_kv":true}"""),
        ("kv/txn", """{"compare":[{"key":"eA==","target":"VERSION"}]}"""),
        ("kv/txn", """{"compare":[{"key":"Yw==","target":"VERSION"}],"success":[{"request_put":{"key":"YQ=="}}]}"""),
        ("kv/txn", """{"success":[{"request_put":{"key":"YQ=="}}],"failure":[{"request_range":{"key":"eA=="}}]}"""),
        ("kv/txn", """{"success":[{"request_range":{"key":"YQ=="}},{"request_delete_range":{"key":"Yw=="}}]}"""),
        ("kv/put", "{}"),
        ("cluster/member/list", "{}"),
        ("cluster/member/remove", """{"ID":"1"}"""),
        ("auth/user/list", "{}"),
        ("auth/user/get", """{"name":"alice"}"""),
        ("auth/user/get", """{"name":"root"}"""),
        ("auth/user/get", """{"name":"nobody"}"""),
        ("auth/role/list", "{}"),
        ("auth/role/get", """{"role":"shop"}"""),
        ("auth/role/get", """{"role":"other"}"""),
        ("auth/user/add", """{"name":"alice","password":"x"}"""),
        ("auth/user/delete", """{"name":"root"}"""),
        ("auth/user/revoke", """{"name":"root","role":"root"}"""),
        ("auth/role/delete", """{"role":"root"}"""),
        ("auth/enable", "{}"),
    ];

    private static readonly HttpClient s_http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };

    private readonly RealEtcd _etcd = new();
    private readonly RealCluster _ours = new(1);
    private readonly Dictionary<string, (string Etcd, string Ours)> _tokens = new()
    {
        [Anonymous] = ("", ""), ["stranger"] = ("abc.12", "abc.12"),
    };

    public async Task InitializeAsync()
    {
        if (RealEtcd.IsInstalled) await Task.WhenAll(_etcd.StartAsync(), _ours.StartAsync());
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _etcd.DisposeAsync();
        await _ours.DisposeAsync();
    }

    [SkippableFact]
    public async Task Users_have_the_same_rights_as_with_etcd()
    {
        await CompareAsync("auth/enable", "{}");
        await CompareAsync("auth/user/add", """{"name":"root","password":"r"}""");
        await CompareAsync("auth/enable", "{}");
        await CompareAsync("auth/user/grant", """{"user":"root","role":"root"}""");
        await CompareAsync("auth/role/add", """{"name":"shop"}""");
        await CompareAsync("auth/role/add", """{"name":"other"}""");
        await CompareAsync("auth/role/grant", """{"name":"shop","perm":{"permType":"READWRITE","key":"YQ==","range_end":"Yg=="}}""");
        await CompareAsync("auth/role/grant", """{"name":"shop","perm":{"key":"Yw=="}}""");
        await CompareAsync("auth/role/get", """{"role":"shop"}""");
        await CompareAsync("auth/user/add", """{"name":"alice","password":"a"}""");
        await CompareAsync("auth/user/grant", """{"user":"alice","role":"shop"}""");
        await CompareAsync("auth/user/list", "{}");
        await CompareAsync("auth/authenticate", """{"name":"alice","password":"a"}""");
        await CompareAsync("auth/enable", "{}");

        await CompareAsync("auth/authenticate", """{"name":"alice","password":"b"}""");
        await CompareAsync("auth/authenticate", """{"name":"nobody","password":"b"}""");
        await CompareAsync("auth/authenticate", "{}");
        await LogInAsync("alice", "a");
        await LogInAsync("root", "r");
        foreach (var user in new[] { Anonymous, "alice", "root", "stranger" })
            foreach (var (path, body) in s_requests)
                await CompareAsync(path, body, user);

        // Changing the password invalidates the token.
        await CompareAsync("auth/user/changepw", """{"name":"alice","password":"new"}""", "alice");
        await CompareAsync("auth/user/changepw", """{"name":"alice","password":"new"}""", "root");
        await CompareAsync("kv/range", """{"key":"YQ=="}""", "alice");
        await LogInAsync("alice", "new");
        await CompareAsync("kv/range", """{"key":"YQ=="}""", "alice");
        await CompareAsync("auth/role/revoke", """{"role":"shop","key":"YQ==","range_end":"Yg=="}""", "root");
        await CompareAsync("kv/range", """{"key":"YQ=="}""", "alice");
        await CompareAsync("auth/role/delete", """{"role":"shop"}""", "root");
        await CompareAsync("auth/user/get", """{"name":"alice"}""", "alice");
        await CompareAsync("auth/user/delete", """{"name":"alice"}""", "root");
        await CompareAsync("kv/range", """{"key":"YQ=="}""", "alice");
        await CompareAsync("auth/disable", "{}", "root");
        await CompareAsync("kv/range", """{"key":"YQ=="}""");
    }

    [GeneratedRegex("\"(cluster_id|member_id|raft_term|ID|name)\":\"[^\"]*\"|http://[^\"]*")]
    private static partial Regex ServerSpecificValues();

    private async Task LogInAsync(string user, string password)
    {
        var body = JsonSerializer.Serialize(new { name = user, password });
        var etcd = await SendAsync(_etcd.ClientAddress, "auth/authenticate", body, "");
        var ours = await SendAsync(OurAddress, "auth/authenticate", body, "");
        (etcd.Status, ours.Status).ShouldBe((HttpStatusCode.OK, HttpStatusCode.OK), ours.Body);
        _tokens[user] = (ParseToken(etcd.Body), ParseToken(ours.Body));
    }

    private string OurAddress => _ours.Nodes[0].ClientAddress;

    private static string ParseToken(string body) => JsonElement.Parse(body).GetProperty("token").GetString()!;

    private async Task CompareAsync(string path, string body, string user = Anonymous)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var etcd = await SendAsync(_etcd.ClientAddress, path, body, _tokens[user].Etcd);
        var ours = await SendAsync(OurAddress, path, body, _tokens[user].Ours);

        // Debian's etcd 3.4 answers 412 to a failed precondition, and etcd 3.5 answers 400.
        if (etcd.Status == HttpStatusCode.PreconditionFailed) etcd.Status = HttpStatusCode.BadRequest;
        (ours.Status, ServerSpecificValues().Replace(ours.Body, "own"))
            .ShouldBe((etcd.Status, ServerSpecificValues().Replace(etcd.Body, "own")), $"{path} {body} as '{user}'");
    }

    private static async Task<(HttpStatusCode Status, string Body)> SendAsync(string address, string path, string body, string token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{address}/v3/{path}") { Content = new StringContent(body) };
        if (token.Length > 0) request.Headers.TryAddWithoutValidation("Authorization", token);
        using var response = await s_http.SendAsync(request);

        // Only the white space may differ.
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!.ToJsonString());
    }
}
