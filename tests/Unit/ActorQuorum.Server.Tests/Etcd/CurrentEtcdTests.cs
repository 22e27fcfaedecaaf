using System.IO.Compression;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Etcd;

/// <summary>Tests the features that clients of etcd 3.5 and 3.6 expect, and that etcd 3.4 lacks.</summary>
public sealed class CurrentEtcdTests
{
    [Theory]
    [InlineData("maintenance/downgrade", """{"action":"ENABLE","version":"3.4"}""", "invalid downgrade target")]
    [InlineData("maintenance/downgrade", """{"version":"x"}""", "wrong downgrade target version format")]
    [InlineData("maintenance/downgrade", """{"action":"CANCEL"}""", "\"3.6\"")]
    public async Task A_downgrade_has_no_valid_target(string path, string request, string pattern)
    {
        await using var fixture = await ServerFixture.OpenAsync();

        (await fixture.Json.PostAsync($"/v3/{path}", request)).Body.ShouldMatch(pattern);
    }

    [Fact]
    public async Task Health_checks_run_alone_and_can_be_excluded()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.CanVote = false;

        foreach (var check in "data_corruption serializable_read linearizable_read non_learner".Split())
            (await fixture.Json.GetAsync($"/readyz/{check}?verbose")).Body.ShouldBe($"[+]{check} ok\nok\n");
        foreach (var (path, status) in new[] { ("/member", 503), ("", 503), ("?exclude=member", 200), ("/other", 404) })
            (await fixture.Json.GetAsync($"/readyz{path}")).Status.ShouldBe(status);
    }

    [Fact]
    public async Task Every_spelling_of_base64_is_read_and_text_stays_text()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Json.PostAsync("/v3/kv/txn", """{"success":[{"request_put":{"key":"+/+//g==","value":"dg"}}]}""");
        await fixture.Json.PostAsync("/v3/auth/role/add", """{"name":"a-b"}""");

        foreach (var key in new[] { "+/+//g", "-_-__g==", "-_-__g", @"+\/+\/\/g" })
            (await fixture.Json.PostAsync("/v3/kv/range", $$"""{"key":"{{key}}"}""")).Body.ShouldContain("dg==");
        (await fixture.Json.PostAsync("/v3/auth/role/list", "{}")).Body.ShouldContain("\"a-b\"");
    }

    [Fact]
    public async Task The_role_root_lists_all_keys()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await fixture.Json.PostAsync("/v3/auth/role/add", """{"name":"root"}""");

        (await fixture.Json.PostAsync("/v3/auth/role/get", """{"role":"root"}""")).Body.ShouldMatch("READWRITE.*range_end.*AA==");
    }

    [Theory]
    [InlineData(false, 403)]
    [InlineData(true, 200)]
    public async Task A_setting_opens_the_administration_to_other_machines(bool isOpen, int status)
    {
        await using var fixture = await ServerFixture.OpenAsync(server: new() { AllowsRemoteAdministration = isOpen });
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.1");

        var reply = await http.PostAsync($"http://{fixture.Server.Address}/v3/auth/role/add", new StringContent("""{"name":"a"}"""));

        ((int)reply.StatusCode).ShouldBe(status);
    }

    [Theory]
    [InlineData(100_000, null)]
    [InlineData(30_000_000, "8")]
    public async Task A_request_with_gzip_is_unpacked_up_to_the_limit(int valueBytes, string? error)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal))
            new PutRequest { Key = ByteString.CopyFrom(1), Value = ByteString.CopyFrom(new byte[valueBytes]) }.WriteTo(gzip);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (http.DefaultRequestVersion, http.DefaultVersionPolicy) = (new(2, 0), HttpVersionPolicy.RequestVersionExact);
        http.DefaultRequestHeaders.Add("grpc-encoding", "gzip");
        var body = new ByteArrayContent(WireClient.Frame(packed.ToArray(), 1)) { Headers = { ContentType = new("application/grpc") } };

        var reply = await http.PostAsync($"http://{fixture.Server.Address}{ServerFixture.Put}", body);

        (error is null ? reply.TrailingHeaders : reply.Headers).GetValues("grpc-status").ShouldBe([error ?? "0"]);
    }

    [Fact]
    public async Task A_client_cannot_raise_the_limit_for_operations_itself()
    {
        await using var fixture = await ServerFixture.OpenAsync(server: new() { MaxTxnOperations = 200 });
        var read = new RequestOp { RequestRange = new() { Key = ByteString.CopyFrom(1) } };
        TxnRequest Reads(int count) => new() { Success = { Enumerable.Repeat(read, count) } };

        (await fixture.Client.CallAsync(ServerFixture.Txn, Reads(200))).Read(TxnResponse.Parser).Responses.Count.ShouldBe(200);
        (await fixture.Client.CallAsync(ServerFixture.Txn, Reads(201))).Message.ShouldBe(Rejection.TooManyOperations.Error);
        (await fixture.Client.SendAsync(ServerFixture.Txn, WireClient.Frame([.. TxnFields.WidePrefix, .. Reads(201).ToByteArray()])))
            .Message.ShouldBe(Rejection.MalformedMessage.Error);
    }
}
