using System.Text.Json.Nodes;
using static ActorQuorum.EndToEnd.Tests.Etcd.KeyValueCall;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>Compares watches over the JSON gateways of a real etcd and of a node.</summary>
public sealed class WatchGatewayTests(EtcdPair pair) : IClassFixture<EtcdPair>
{
    [SkippableFact]
    public async Task A_watch_sends_the_same_lines_as_etcd()
    {
        await pair.CompareAsync(Put("j/a", "1"));
        var first = pair.Revision;
        await pair.CompareAsync(Delete("j/a"));
        using var http = new HttpClient();
        using var etcd = await OpenAsync(http, pair.Addresses.Etcd, first);
        using var ours = await OpenAsync(http, pair.Addresses.Ours, first);
        await CompareAsync(events: 2);
        await pair.CompareAsync(Put("j/b", "2"));
        await CompareAsync(events: 1);

        async Task CompareAsync(int events) => (await ReadAsync(ours, events)).ShouldBe(await ReadAsync(etcd, events));
    }

    private static async Task<StreamReader> OpenAsync(HttpClient http, string address, long revision)
    {
        // Patroni sends this request. The watch continues after the end of the body.
        var body = $$$"""{"create_request":{"key":"ai8=","range_end":"ajA=","start_revision":"{{{revision}}}","filters":[]}}""";
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{address}/v3/watch") { Content = new StringContent(body) };
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        response.EnsureSuccessStatusCode();
        return new(await response.Content.ReadAsStreamAsync());
    }

    /// <summary>Reads lines until the given number of events has arrived. The number of events per line depends on timing.</summary>
    private static async Task<string[]> ReadAsync(StreamReader lines, int events)
    {
        var received = new List<string>();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (events > 0)
        {
            var result = JsonNode.Parse((await lines.ReadLineAsync(timeout.Token))!)!["result"]!.AsObject();
            result["header"]!["raft_term"].ShouldNotBeNull();
            result.Remove("header");
            if (result["events"] is not JsonArray changes)
            {
                received.Add(result.ToJsonString());
                continue;
            }

            events -= changes.Count;
            received.AddRange(changes.Select(change => change!.ToJsonString()));
        }

        return [.. received];
    }
}
