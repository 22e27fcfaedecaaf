using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>
/// Sends the same JSON to the gateways of a real etcd and an ActorQuorum node, both initially empty. The responses must have the same
/// status, content type and JSON, except for ids, terms, sizes and white space.
/// </summary>
[Trait("Row", "RN-8")]
public sealed partial class GatewayTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };
    private readonly RealEtcd _etcd = new();
    private readonly RealCluster _ours = new(1);

    public async Task InitializeAsync()
    {
        // Without etcd, the tests are skipped.
        if (RealEtcd.IsInstalled)
            await Task.WhenAll(_etcd.StartAsync(), _ours.StartAsync());
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _etcd.DisposeAsync();
        await _ours.DisposeAsync();
    }

    [SkippableFact]
    public async Task Keys_are_put_read_deleted_compared_and_compacted()
    {
        await CompareAsync("/v3/kv/put", """{"key":"Zm9v","value":"YmFy"}""");
        await CompareAsync("/v3/kv/put", """{"key":"Zm9v","value":"YmF6","prev_kv":true}""");
        await CompareAsync("/v3/kv/put", """{"key":"Zm9vMg==","value":"++//"}""");
        await CompareAsync("/v3/kv/put", """{"key":"Zm9vMw==","value":"AQID"}""");
        await CompareAsync("/v3/kv/range", """{"key":"Zm9v"}""");
        await CompareAsync("/v3/kv/range", """{"key":"Zm9v","range_end":"Zm9w"}""");
        await CompareAsync("/v3/kv/range", """{"key":"AA==","range_end":"AA==","limit":"2","sort_order":"DESCEND","sort_target":"MOD"}""");
        await CompareAsync("/v3/kv/range", """{"key":"AA==","rangeEnd":"AA==","sortOrder":1,"keysOnly":true}""");
        await CompareAsync("/v3/kv/range", """{"key":"AA==","range_end":"AA==","count_only":true,"serializable":true}""");
        await CompareAsync("/v3/kv/range", """{"key":"bm90aGluZw=="}""");
        await CompareAsync("/v3/kv/range", """{"key":"Zm9v","revision":2}""");
        await CompareAsync("/v3/kv/range", """{"key":"Zm9v","revision":"99"}""");
        await CompareAsync("/v3/kv/txn", """
            {"compare":[{"result":"EQUAL","target":"VALUE","key":"Zm9v","value":"YmF6"}],
             "success":[{"requestPut":{"key":"Zm9v","value":"eA=="}},{"request_range":{"key":"Zm9v"}},
                        {"request_delete_range":{"key":"Zm9vMg==","prev_kv":true}}],
             "failure":[{"request_range":{"key":"Zm9v"}}]}
            """);
        await CompareAsync("/v3/kv/txn", """{"compare":[{"result":"LESS","target":"MOD","key":"Zm9v","mod_revision":"1"}]}""");
        await CompareAsync("/v3/kv/txn", "{}");
        await CompareAsync("/v3/kv/deleterange", """{"key":"Zm9v","prev_kv":true}""");
        await CompareAsync("/v3/kv/deleterange", """{"key":"Zm9v"}""");
        await CompareAsync("/v3/kv/compaction", """{"revision":"3"}""");
        await CompareAsync("/v3/kv/compaction", """{"revision":3}""");
        await CompareAsync("/v3/kv/compaction", """{"revision":1000}""");
        await CompareAsync("/v3/kv/range", """{"key":"Zm9v","revision":2}""");
        await CompareAsync("/v3beta/kv/range", """{"key":"Zm9vMw=="}""");
        await CompareAsync("/v3/kv/range?x=y", """{"key":"Zm9vMw==","unknown":[{}]}""");
        await CompareAsync("/v3/cluster/member/list", "{}");
        await CompareAsync("/v3/cluster/member/list", """{"linearizable":true}""");
        await CompareAsync("/v3/maintenance/status", "{}");
    }

    [SkippableFact]
    public async Task Leases_are_granted_shown_and_revoked()
    {
        await CompareAsync("/v3/lease/grant", """{"TTL":1000,"ID":"7"}""");
        await CompareAsync("/v3/lease/grant", """{"TTL":1000,"ID":"7"}""");
        await CompareAsync("/v3/lease/grant", """{"TTL":"1"}""");
        await CompareAsync("/v3/lease/grant", """{"TTL":"9000000001"}""");
        await CompareAsync("/v3/kv/put", """{"key":"YQ==","value":"Yg==","lease":"7"}""");
        await CompareAsync("/v3/kv/range", """{"key":"YQ=="}""");
        await CompareAsync("/v3/lease/timetolive", """{"ID":"7","keys":true}""");
        await CompareAsync("/v3/kv/lease/timetolive", """{"ID":"8","keys":true}""");
        await CompareAsync("/v3/kv/lease/revoke", """{"ID":"7"}""");
        await CompareAsync("/v3/lease/revoke", """{"ID":"7"}""");
        await CompareAsync("/v3/kv/range", """{"key":"YQ=="}""");
    }

    [SkippableFact]
    public async Task Locks_and_elections()
    {
        await CompareAsync("/v3/lease/grant", """{"ID":"77","TTL":"600"}""");
        await CompareAsync("/v3/lease/grant", """{"ID":"78","TTL":"600"}""");
        await CompareAsync("/v3/lock/lock", """{"name":"am9i","lease":"77"}""");
        await CompareAsync("/v3/lock/lock", """{"name":"am9i","lease":"77"}""");
        await CompareAsync("/v3/lock/lock", """{"name":"am9i","lease":"78"}""", timeout: "4S");
        await Poll.UntilAsync(
            "no client is waiting for the lock",
            async () => await CountCandidatesAsync(_etcd.ClientAddress) == "1" && await CountCandidatesAsync(OurAddress) == "1");
        await CompareAsync("/v3/lock/lock", """{"name":"am9i","lease":"79"}""");
        await CompareAsync("/v3/lock/unlock", """{"key":"am9iLzRk"}""");
        await CompareAsync("/v3/lock/unlock", """{"key":"am9iLzRk"}""");
        await CompareAsync("/v3/lock/unlock", "{}");

        await CompareAsync("/v3/election/leader", """{"name":"Ym9zcw=="}""");
        await CompareAsync("/v3/election/campaign", """{"name":"Ym9zcw==","lease":"77","value":"b25l"}""");
        await CompareAsync("/v3/election/campaign", """{"name":"Ym9zcw==","lease":"77","value":"dHdv"}""");
        await CompareAsync("/v3/election/campaign", """{"name":"Ym9zcw==","lease":"79","value":"dHdv"}""");
        await CompareAsync("/v3/election/leader", """{"name":"Ym9zcw=="}""");
        await CompareAsync("/v3/election/proclaim", "{}");
        await CompareAsync(
            "/v3/election/proclaim",
            """{"leader":{"name":"Ym9zcw==","key":"Ym9zcy80ZA==","rev":"1","lease":"77"},"value":"eA=="}""");
        await CompareAsync("/v3/election/resign", "{}");
        await CompareAsync("/v3/election/resign", """{"leader":{"name":"Ym9zcw==","key":"Ym9zcy80ZA==","rev":"1","lease":"77"}}""");
        await CompareAsync("/v3/election/leader", """{"name":"Ym9zcw=="}""");
    }

    [SkippableFact]
    public async Task Refused_requests_have_the_same_error_messages()
    {
        await CompareAsync("/v3/kv/put", """{"key":"YQ==","value":"Yg==","lease":"77"}""");
        await CompareAsync("/v3/kv/put", """{"value":"Yg=="}""");
        await CompareAsync("/v3/kv/put", """{"key":"bm8=","ignore_value":true}""");
        await CompareAsync("/v3/kv/txn", """{"success":[{"request_put":{"key":"YQ=="}},{"request_put":{"key":"YQ=="}}]}""");
        await CompareAsync("/v3/kv/txn", """{"success":[{}]}""");
        await CompareAsync(
            "/v3/kv/txn",
            $$"""{"success":[{{string.Join(',', Enumerable.Repeat("{\"request_range\":{\"key\":\"YQ==\"}}", 129))}}]}""");
        await CompareAsync("/v3/kv/put", Put(1_600_000));
        await CompareAsync("/v3/kv/put", Put(3_000_000));
        await CompareAsync("/v3/kv/range", """{"key":"YQ=="}""", timeout: "1x");
        await CompareAsync("/v3/kv/range", """{"key":"YQ=="}""");
    }

    /// <summary>Only the status is compared, because the error messages contain type names from each server's parser.</summary>
    [SkippableFact]
    public async Task Bad_json_and_bad_base64_have_the_same_status()
    {
        string[] bodies =
            ["{", "{\"key\"", "{\"key\":\"Zm9v\",}", "{key:1}", "{\"key\":tru}", "[]", "}", "x", "5", "\"x\"", "true", "", " "];
        string[] keys = ["\"!\"", "\"YQ=x\"", "5", "true", "{}"];
        string[] limits = ["\"5\"", "\"5x\"", "1.5", "9223372036854775808", "\"-1\"", "true", "{}", "null"];
        string[] orders = ["\"ASCEND\"", "2", "\"BAD\"", "true", "{}"];
        foreach (var body in bodies) await CompareStatusAsync(body);
        foreach (var key in keys) await CompareStatusAsync($$"""{"key":{{key}}}""");
        foreach (var limit in limits) await CompareStatusAsync($$"""{"key":"YQ==","limit":{{limit}}}""");
        foreach (var order in orders) await CompareStatusAsync($$"""{"key":"YQ==","sort_order":{{order}}}""");
    }

    [SkippableFact]
    public async Task Unknown_paths_and_verbs_are_refused_in_the_same_way()
    {
        string[] paths = ["/v3/kv/nope", "/v3/kv/put/", "/v3/", "/V3/kv/put", "/v3alpha/kv/put", "/v3x", "/", "/nope"];
        foreach (var path in paths) await CompareAsync(path, "{}");
        foreach (var verb in new[] { HttpMethod.Get, HttpMethod.Put, HttpMethod.Delete }) await CompareAsync("/v3/kv/range", null, verb);
        foreach (var path in new[] { "/health", "/version" })
            foreach (var verb in new[] { HttpMethod.Post, HttpMethod.Put, HttpMethod.Delete })
                await CompareAsync(path, null, verb);
    }

    [SkippableFact]
    public async Task A_healthy_node_reports_its_health()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);

        // Retry, because a server reports itself as unhealthy if its check takes more than a second.
        var (etcd, ours) = (await WaitForHealthyAsync(_etcd.ClientAddress), await WaitForHealthyAsync(OurAddress));

        // etcd 3.5 adds a reason, and etcd 3.4 does not.
        ours.Replace(",\"reason\":\"\"", "", StringComparison.Ordinal).ShouldBe(etcd);

        static Task<string> WaitForHealthyAsync(string address) => Poll.GetAsync(
            $"{address} is healthy",
            async () => await SendAsync(address, "/health", null, HttpMethod.Get) is { Status: HttpStatusCode.OK } answer
                ? answer.Body
                : null);
    }

    private string OurAddress => _ours.Nodes[0].ClientAddress;

    /// <summary>The number of clients that have the lock <c>job</c> or wait for it.</summary>
    private static async Task<string> CountCandidatesAsync(string address)
    {
        var answer = await SendAsync(address, "/v3/kv/range", """{"key":"am9iLw==","range_end":"am9iMA==","count_only":true}""", null);
        return Count().Match(answer.Body).Groups[1].Value;
    }

    private static string Put(int valueBytes) => $$"""{"key":"YQ==","value":"{{Convert.ToBase64String(new byte[valueBytes])}}"}""";

    [GeneratedRegex("\"count\":\"([0-9]+)\"")]
    private static partial Regex Count();

    /// <summary>Matches values that differ between two servers, including the last digits of a remaining TTL of 900 to 999.</summary>
    [GeneratedRegex(
        "\"(cluster_id|member_id|raft_term|ID|leader|raftIndex|raftTerm|raftAppliedIndex"
        + "|dbSize|dbSizeInUse|version|name)\":\"[^\"]*\"|http://[^\"]*|(?<=\"TTL\":\"9)[0-9]{2}(?=\")")]
    private static partial Regex ServerSpecificValues();

    private async Task CompareAsync(string path, string? body, HttpMethod? verb = null, string? timeout = null)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var etcd = await SendAsync(_etcd.ClientAddress, path, body, verb, timeout);
        var ours = await SendAsync(OurAddress, path, body, verb, timeout);
        ours.ShouldBe(etcd, $"{verb ?? HttpMethod.Post} {path} {(body?.Length > 300 ? body[..300] : body)}");
    }

    private async Task CompareStatusAsync(string body)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var etcd = await SendAsync(_etcd.ClientAddress, "/v3/kv/range", body, null);
        var ours = await SendAsync(OurAddress, "/v3/kv/range", body, null);
        ours.Status.ShouldBe(etcd.Status, body);
    }

    private static async Task<(HttpStatusCode Status, string? ContentType, string Body)> SendAsync(
        string address, string path, string? body, HttpMethod? verb, string? timeout = null)
    {
        using var request = new HttpRequestMessage(verb ?? HttpMethod.Post, $"http://{address}{path}")
        {
            Content = body is null ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body)),
        };
        if (timeout is not null)
            request.Headers.Add("Grpc-Timeout", timeout);
        using var response = await Http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        if (text.StartsWith('{') && JsonNode.Parse(text) is JsonObject json)
        {
            // etcd has these fields from 3.6 on.
            foreach (var name in new[] { "storageVersion", "dbSizeQuota", "downgradeInfo" }) json.Remove(name);

            // Only ActorQuorum's status has these fields, for `aq status`.
            json.Remove("productVersion");
            json.Remove("memorySize");
            json.Remove("memoryQuota");
            json.Remove("valueFilesSize");
            json.Remove("dataDirectory");
            json.Remove("spareVoters");
            if (json.Remove("supportedFeatureLevel")) json.Remove("featureLevel");
            text = json.ToJsonString();
        }

        // A key's "version" must match. Only the server's version may differ.
        var isStatus = path.EndsWith("/status", StringComparison.Ordinal) || path.EndsWith("/list", StringComparison.Ordinal);
        var normalized = ServerSpecificValues().Replace(
            text, match => match.Value.StartsWith("\"version", StringComparison.Ordinal) && !isStatus ? match.Value : "own");

        // etcd 3.4 returns 412 here, and etcd 3.5 returns 400.
        var status = response.StatusCode == HttpStatusCode.PreconditionFailed ? HttpStatusCode.BadRequest : response.StatusCode;
        return (status, response.Content.Headers.ContentType?.ToString(), normalized);
    }
}
