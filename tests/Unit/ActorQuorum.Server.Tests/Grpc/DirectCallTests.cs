using System.Net;
using System.Text.RegularExpressions;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>Makes the same call on the direct path and on the general one, which serves any longer content type.</summary>
public sealed class DirectCallTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("key");
    private static readonly byte[] s_put = WireClient.Frame(new PutRequest { Key = s_key });

    private static readonly Dictionary<string, (string Path, byte[] Body, Exception? Failure)> s_calls = new()
    {
        ["put"] = (ServerFixture.Put, s_put, null),
        ["long answer"] = (ServerFixture.Range, WireClient.Frame(new RangeRequest { Key = s_key }), null),
        ["empty transaction"] = (ServerFixture.Txn, WireClient.Frame([]), null),
        ["malformed"] = (ServerFixture.Range, WireClient.Frame([0xff]), null),
        ["two messages"] = (ServerFixture.Put, [.. s_put, .. s_put], null),
        ["unknown lease"] = (ServerFixture.Put, WireClient.Frame(new PutRequest { Key = s_key, Lease = 9 }), null),
        ["reason"] = (ServerFixture.Put, s_put, new QuorumException(QuorumError.NoSpace, "the disk is full")),
        ["escaped text"] = (ServerFixture.Put, s_put, new RpcException(new(StatusCode.Aborted, "5 % größer\n"))),
        ["bug"] = (ServerFixture.Put, s_put, new InvalidOperationException()),
    };

    public static TheoryData<string> Calls => [.. s_calls.Keys];

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task Both_paths_give_the_same_response_and_the_same_metrics(string call) =>
        (await ObserveAsync(call, "application/grpc")).ShouldBe(await ObserveAsync(call, "application/grpc+proto"));

    private static async Task<string[]> ObserveAsync(string call, string contentType)
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await new QuorumStore(fixture.Node).PutAsync("key", new byte[100_000]);
        (var path, var body, fixture.Node.Failure) = s_calls[call];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new($"http://{fixture.Server.Address}"),
            DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        using var response = await http.PostAsync(path, new ByteArrayContent(body) { Headers = { ContentType = new(contentType) } });

        await Eventually.ShouldBeAsync(() => fixture.Server.Budget.ReservedBytes == 0, "the memory is returned");
        var headers = response.Headers.Concat(response.TrailingHeaders).Where(header => header.Key != "Date");
        var metrics = (await http.GetStringAsync("/metrics")).Split('\n');
        return
        [
            .. headers.Select(header => $"{header.Key}: {header.Value.Single()}").Order(StringComparer.Ordinal),
            $"{response.Content.Headers.ContentType} {Convert.ToHexString(await response.Content.ReadAsByteArrayAsync())}",
            .. metrics.Where(line => Regex.IsMatch(line, @"^\w+_server_\w+_total")),
        ];
    }
}
