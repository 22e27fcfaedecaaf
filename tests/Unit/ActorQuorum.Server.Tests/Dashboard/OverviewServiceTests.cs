using System.Text.Json;
using ActorQuorum.Server.Dashboard;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Tests.Http;

namespace ActorQuorum.Server.Tests.Dashboard;

/// <summary>The stream that the web page reads.</summary>
public sealed class OverviewServiceTests
{
    private const string Overview = "/v3/actorquorum/overview";

    [Fact]
    [Trait("Length", "medium")]
    public async Task Every_member_shows_the_whole_cluster()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        foreach (var node in cluster.Nodes)
        {
            await using var server = await ServerFixture.StartAsync(node, "127.0.0.1:0");
            await using var overviews = new OverviewReader(server.Address);

            // The followers may take a moment longer to connect to each other.
            var overview = await overviews.ReadUntilAsync(overview => overview.Headline == "Healthy");
            (overview.Leader, overview.Node).ShouldBe((leader.Status.Self.Id.Value, node.Status.Self.Id.Value));
            overview.Members.ShouldAllBe(member => member.Answers);
            overview.Members.Select(member => member.Name).ShouldBe(["n1", "n2", "n3"]);
            overview.Elections[0].Leader.ShouldBe(leader.Status.Self.Name);
        }
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_without_a_quorum_still_responds()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3);
        await cluster.LeaderAsync();
        await cluster["n2"].StopAsync();
        await cluster["n3"].StopAsync();
        await using var server = await ServerFixture.StartAsync(cluster["n1"], "127.0.0.1:0");
        await using var overviews = new OverviewReader(server.Address);
        var overview = await overviews.ReadUntilAsync(overview => overview.Headline == "No quorum");
        overview.Members.Select(member => member.Answers).ShouldBe([true, false, false]);
    }

    [Fact]
    public async Task An_anonymous_stream_ends_when_authentication_is_enabled()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        await cluster.LeaderAsync();
        await using var server = await ServerFixture.StartAsync(cluster["n1"], "127.0.0.1:0");
        using var client = new JsonClient(server.Address);
        await using var overviews = new OverviewReader(server.Address);
        await overviews.ReadUntilAsync(_ => true);
        await CallAsync("/v3/auth/user/add", """{"name":"root","password":"secret"}""");
        await CallAsync("/v3/auth/user/grant", """{"user":"root","role":"root"}""");
        await CallAsync("/v3/auth/enable", "{}");
        (await Should.ThrowAsync<InvalidOperationException>(() => overviews.ReadUntilAsync(_ => false)))
            .Message.ShouldContain("user name is empty");

        async Task CallAsync(string path, string json) => (await client.PostAsync(path, json)).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_server_that_has_stopped_takes_no_more_samples()
    {
        var time = new ManualTime();
        await using var cluster = await InMemoryCluster.StartAsync(1);
        await cluster.LeaderAsync();
        await using (await ServerFixture.StartAsync(cluster["n1"], "127.0.0.1:0", time: time))
            await Eventually.ShouldBeAsync(() => time.Waiting.Contains(ClusterHistory.Period), "the recorder waits");
        await Eventually.ShouldBeAsync(() => !time.Waiting.Contains(ClusterHistory.Period), "the recorder has stopped");
    }

    [Fact]
    public async Task A_node_without_survey_support_returns_not_implemented()
    {
        await using var server = await ServerFixture.StartAsync(new WrappedNode(new FakeNode()), "127.0.0.1:0");
        using var client = new JsonClient(server.Address);
        (await client.PostAsync(Overview, "{}")).Status.ShouldBe(501);
    }

    /// <summary>Reads the stream as the page does.</summary>
    private sealed class OverviewReader(string address) : IAsyncDisposable
    {
        private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
        private StreamReader? _lines;

        public async Task<ClusterOverview> ReadUntilAsync(Func<ClusterOverview, bool> predicate)
        {
            if (_lines is null)
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{address}{Overview}")
                {
                    Content = new StringContent("{}"),
                };
                var answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();
                _lines = new(await answer.Content.ReadAsStreamAsync());
            }

            while (true)
            {
                var line = await _lines.ReadLineAsync().InTime() ?? throw new InvalidOperationException("the stream has ended");
                using var json = JsonDocument.Parse(line);
                if (!json.RootElement.TryGetProperty("result", out var result)) throw new InvalidOperationException(line);
                var overview = ClusterOverview.Parser.ParseJson(result.GetRawText());
                if (predicate(overview)) return overview;
            }
        }

        public ValueTask DisposeAsync()
        {
            _lines?.Dispose();
            _http.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
