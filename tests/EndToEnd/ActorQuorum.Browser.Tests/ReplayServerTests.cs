using System.Net;
using ActorQuorum.Cli.Simulations;

namespace ActorQuorum.Browser.Tests;

/// <summary>The server that runs seeds for the replay page.</summary>
public sealed class ReplayServerTests
{
    private const string Run = "simulator/run?seed=4&nodes=3&faults=none";

    [Theory]
    [InlineData("127.0.0.1", HttpStatusCode.OK)]
    [InlineData("localhost", HttpStatusCode.OK)]
    [InlineData("evil.example", HttpStatusCode.NotFound)]
    public async Task Only_a_local_page_can_start_a_run(string host, HttpStatusCode expected) =>
        (await StatusAsync(Run + "&duration=1", host)).ShouldBe(expected);

    [Theory]
    [InlineData("-Infinity")]
    [InlineData("NaN")]
    [InlineData("3601")]
    public async Task An_invalid_duration_is_refused(string duration) =>
        (await StatusAsync($"{Run}&duration={duration}", "localhost")).ShouldBe(HttpStatusCode.BadRequest);

    private static async Task<HttpStatusCode> StatusAsync(string path, string host)
    {
        await using var server = await ReplayServer.StartAsync(CancellationToken.None);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, server.Address + path);
        request.Headers.Host = host;
        using var answer = await client.SendAsync(request);
        return answer.StatusCode;
    }
}
