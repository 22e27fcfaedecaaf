using System.Net;
using ActorQuorum.Configuration;

namespace ActorQuorum.Server.Tests.Http;

public sealed class JsonGatewayTests
{
    private const string Header = """{"header":{"cluster_id":"18364758544493064720","member_id":"161","revision":"2","raft_term":"7"}""";

    [Fact]
    public async Task A_key_is_put_and_read()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.PostAsync("/v3/kv/put", """{"key":"Zm9v","value":"YmFy"}""")).ShouldBe(Ok(Header + "}"));
        (await client.PostAsync("/v3/kv/range", """{"key":"Zm9v"}""")).ShouldBe(Ok(
            Header + ""","kvs":[{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}],"count":"1"}"""));
    }

    [Fact]
    public async Task Defragment_returns_an_empty_response()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.PostAsync("/v3/maintenance/defragment", "")).ShouldBe(Ok("{}"));
    }

    [Theory]
    [InlineData("/v3/kv/put", """{"key":"YQ=="}""")]
    [InlineData("/v3/kv/range", """{"key":"YQ=="}""")]
    [InlineData("/v3/kv/deleterange", """{"key":"YQ=="}""")]
    [InlineData("/v3/kv/txn", "{}")]
    [InlineData("/v3/kv/compaction", """{"revision":1}""")]
    [InlineData("/v3/maintenance/status", "")]
    [InlineData("/v3/maintenance/hash", "")]
    [InlineData("/v3/maintenance/hashkv", "")]
    [InlineData("/v3/auth/status", "")]
    [InlineData("/v3/lease/leases", "")]
    [InlineData("/v3/kv/lease/leases", "")]
    [InlineData("/v3/cluster/member/list", "{}")]
    [InlineData("/v3beta/kv/range", """{"key":"YQ=="}""")]
    [InlineData("/v3/kv/range?pretty", """{"key":"YQ=="}""")]
    public async Task Each_path_works_with_both_versions_of_HTTP(string path, string body)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            // A second compaction is refused.
            if (path == "/v3/kv/compaction" && version == HttpVersion.Version20) continue;
            var reply = await client.SendAsync(HttpMethod.Post, path, new StringContent(body), version);
            (reply.Status, reply.ContentType).ShouldBe((200, "application/json"), reply.Body);
            reply.Body.ShouldStartWith("""{"header":{"cluster_id":"18364758544493064720","member_id":"161",""");
        }
    }

    [Theory]
    [Trait("Row", "RN-8")]
    [InlineData("{")]
    [InlineData("[]")]
    [InlineData("""{"key":"!"}""")]
    [InlineData("""{"key":5}""")]
    [InlineData("""{"key":"YQ==","lease":"x"}""")]
    [InlineData("""{"key":"YQ==","lease":"99999999999999999999"}""")]
    [InlineData("""{"key":"YQ==","prev_kv":"yes"}""")]
    [InlineData("{}")]
    [InlineData("")]
    public async Task Invalid_input_is_refused_before_it_reaches_the_node(string body)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        var reply = await client.PostAsync("/v3/kv/put", body);
        reply.Status.ShouldBe(400);
        reply.Body.ShouldEndWith(",\"code\":3}");
        await ShouldHaveNoEffectAsync(fixture);
    }

    [Theory]
    [Trait("Row", "CO-6")]
    [InlineData(QuorumError.NoLeader, 503, 14, "etcdserver: no leader")]
    [InlineData(QuorumError.Overloaded, 429, 8, "etcdserver: too many requests")]
    public async Task A_node_error_maps_to_the_matching_HTTP_status(QuorumError error, int status, int code, string text)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        fixture.Node.Failure = new QuorumException(error, "on purpose");
        (await client.PostAsync("/v3/kv/put", """{"key":"YQ=="}""")).ShouldBe(Failure(status, code, text));
    }

    [Fact]
    [Trait("Row", "RN-8")]
    public async Task Details_of_an_internal_error_are_hidden_from_the_client()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        fixture.Node.Failure = new InvalidOperationException("secret");
        var reply = await client.PostAsync("/v3/kv/put", """{"key":"YQ=="}""");
        reply.ShouldBe(Failure(500, 13, "actorquorum: internal error; see the server log for details"));
    }

    [Theory]
    [Trait("Row", "RN-8")]
    [InlineData("/v3/kv/nope", "Not Found\n")]
    [InlineData("/v3/kv/put/", "Not Found\n")]
    [InlineData("/v3/", "Not Found\n")]
    [InlineData("/v3", "404 page not found\n")]
    [InlineData("/V3/kv/put", "404 page not found\n")]
    [InlineData("/v3alpha/kv/put", "404 page not found\n")]
    [InlineData("/", "404 page not found\n")]
    [InlineData("/etcdserverpb.KV/Put", "404 page not found\n")]
    public async Task An_unknown_path_is_not_found(string path, string body)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.PostAsync(path, "{}")).ShouldBe(new JsonReply(404, "text/plain; charset=utf-8", body));
    }

    [Fact]
    [Trait("Row", "RN-8")]
    public async Task Methods_other_than_POST_are_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.GetAsync("/v3/kv/put")).ShouldBe(new JsonReply(405, "text/plain; charset=utf-8", "Method Not Allowed\n"));
    }

    [Fact]
    [Trait("Row", "RN-8")]
    public async Task A_request_over_the_limit_gets_the_same_error_as_with_gRPC()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.PostAsync("/v3/kv/put", Put(1_600_000))).ShouldBe(Failure(400, 3, "etcdserver: request is too large"));
        (await client.PostAsync("/v3/kv/put", Put(3_000_000))).ShouldBe(
            Failure(429, 8, "grpc: received message larger than max (3000008 vs. 2097152)"));
        await ShouldHaveNoEffectAsync(fixture);
    }

    [Theory]
    [Trait("Row", "RN-8")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_huge_body_is_refused_before_it_is_read(bool isChunked)
    {
        await using var fixture = await ServerFixture.OpenAsync(new LimitOptions { RequestSizeBytes = 1000 });
        using var client = new JsonClient(fixture.Server.Address);
        var content = new ByteArrayContent(new byte[3 << 20]);
        var reply = await client.SendAsync(HttpMethod.Post, "/v3/kv/put", isChunked ? new ContentWithoutLength(content) : content);
        reply.ShouldBe(Failure(429, 8, $"actorquorum: the JSON exceeds {2 * (1000 + (512 << 10))} bytes; send less data, or use gRPC"));
        await ShouldHaveNoEffectAsync(fixture);
    }

    [Fact]
    public async Task The_largest_value_can_be_written_and_read_and_its_memory_is_returned()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        (await client.PostAsync("/v3/kv/put", Put(1_500_000))).Status.ShouldBe(200);
        (await client.PostAsync("/v3/kv/range", """{"key":"YQ=="}""")).Body.Length.ShouldBeGreaterThan(2_000_000);
        await WaitForMemoryReleaseAsync(fixture);
    }

    [Fact]
    public async Task The_deadline_of_a_client_applies_and_a_malformed_one_is_refused()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        fixture.Node.BlocksRequests = true;
        (await client.PostAsync("/v3/kv/put", """{"key":"YQ=="}""", timeout: "20m")).ShouldBe(Failure(504, 4, "context deadline exceeded"));
        (await client.PostAsync("/v3/kv/put", """{"key":"YQ=="}""", timeout: "1x")).ShouldBe(Failure(400, 3, "invalid grpc-timeout: 1x"));
        fixture.Node.Waiting.ShouldBe(0);
    }

    [Fact]
    public async Task A_stream_has_one_response_per_line()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        var reply = await client.PostAsync("/v3/maintenance/snapshot", "{}");
        (reply.Status, reply.ContentType).ShouldBe((200, "application/json"));
        var lines = reply.Body.Split('\n');
        lines[^1].ShouldBe("");
        lines[..^1].ShouldAllBe(line => line.StartsWith("{\"result\":{\"header\":", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_stream_that_fails_immediately_returns_the_etcd_error_and_an_HTTP_status()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        fixture.Node.Failure = new QuorumException(QuorumError.Overloaded, "on purpose");
        (await client.PostAsync("/v3/maintenance/snapshot", "{}")).ShouldBe(new JsonReply(429, "application/json", """
            {"error":{"code":8,"grpc_code":8,"http_code":429,"message":"etcdserver: too many requests","http_status":"Too Many Requests"}}

            """.ReplaceLineEndings("\n")));
    }

    [Fact]
    public async Task A_client_that_requires_a_leader_is_refused_without_one()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        using var client = new JsonClient(fixture.Server.Address);
        fixture.Node.Leader = default;
        (await client.PostAsync("/v3/kv/range", """{"key":"YQ=="}""")).Status.ShouldBe(200);
        (await client.PostAsync("/v3/kv/range", """{"key":"YQ=="}""", header: "Grpc-Metadata-hasleader")).ShouldBe(
            Failure(503, 14, "etcdserver: no leader"));
    }

    private static Task ShouldHaveNoEffectAsync(ServerFixture fixture)
    {
        fixture.Node.Requests.ShouldBe(0);
        return WaitForMemoryReleaseAsync(fixture);
    }

    /// <summary>Polls, because with HTTP/1 the client can receive the whole response before the server releases the memory.</summary>
    private static Task WaitForMemoryReleaseAsync(ServerFixture fixture) =>
        Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");

    private static string Put(int valueBytes) => $$"""{"key":"YQ==","value":"{{Convert.ToBase64String(new byte[valueBytes])}}"}""";

    private static JsonReply Ok(string body) => new(200, "application/json", body);

    private static JsonReply Failure(int status, int code, string text) =>
        new(status, "application/json", $$"""{"error":"{{text}}","message":"{{text}}","code":{{code}}}""");

    private sealed class ContentWithoutLength(HttpContent inner) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => inner.CopyToAsync(stream);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
