using System.Net;

namespace ActorQuorum.Server.Tests.Dashboard;

public sealed class PageFileTests : IAsyncLifetime, IDisposable
{
    private const int MaxBytes = 150 << 10;

    private ServerFixture _fixture = null!;
    private HttpClient _browser = null!;

    public async Task InitializeAsync()
    {
        _fixture = await ServerFixture.OpenAsync();
        _browser = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{_fixture.Server.Address}") };
        _browser.DefaultRequestHeaders.AcceptEncoding.ParseAdd("gzip, br");
    }

    public async Task DisposeAsync() => await _fixture.DisposeAsync();

    public void Dispose() => _browser.Dispose();

    [Theory]
    [InlineData("/", "text/html")]
    [InlineData("/app.js", "text/javascript")]
    [InlineData("/style.css", "text/css")]
    [InlineData("/icon.svg", "image/svg+xml")]
    public async Task A_file_is_served_with_its_content_type_and_a_content_security_policy(string path, string type)
    {
        using var answer = await _browser.GetAsync(path);
        answer.StatusCode.ShouldBe(HttpStatusCode.OK);
        answer.Content.Headers.ContentType!.MediaType.ShouldBe(type);
        answer.Headers.GetValues("Content-Security-Policy").Single().ShouldStartWith("default-src 'self'");
    }

    [Fact]
    public async Task An_unchanged_file_is_not_sent_again()
    {
        using var first = await _browser.GetAsync("/style.css");
        using var request = new HttpRequestMessage(HttpMethod.Get, "/style.css");
        request.Headers.IfNoneMatch.Add(first.Headers.ETag!);
        using var second = await _browser.SendAsync(request);
        second.StatusCode.ShouldBe(HttpStatusCode.NotModified);
        (await second.Content.ReadAsByteArrayAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_total_download_size_is_within_the_limit()
    {
        const string Folder = "Dashboard/Pages";
        var total = 0;
        var resources = typeof(EtcdServer).Assembly.GetManifestResourceNames();
        foreach (var name in resources.Where(name => name.StartsWith(Folder, StringComparison.Ordinal)))
        {
            using var answer = await _browser.GetAsync(name[Folder.Length..].Replace('\\', '/'));
            answer.StatusCode.ShouldBe(HttpStatusCode.OK, name);
            total += (await answer.Content.ReadAsByteArrayAsync()).Length;
        }

        total.ShouldBeInRange(1, MaxBytes);
    }

    [Fact]
    public async Task A_request_with_an_unknown_host_name_is_refused()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/");
        request.Headers.Host = "evil.example";
        using var answer = await _browser.SendAsync(request);
        answer.StatusCode.ShouldBe(HttpStatusCode.Forbidden);
    }
}
