using System.Net;
using System.Net.Security;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json.Nodes;

namespace ActorQuorum.Server.Tests.Http;

internal sealed record JsonReply(int Status, string? ContentType, string Body, string? Allow = null);

/// <summary>An HTTP client of a <see cref="ServerFixture"/>. It uses HTTP/1.1 by default.</summary>
internal sealed class JsonClient(string address, SslClientAuthenticationOptions? tls = null) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { SslOptions = tls ?? new(), UseProxy = false })
    {
        BaseAddress = new Uri((tls is null ? "http://" : "https://") + address), Timeout = TimeSpan.FromSeconds(60),
    };

    public Task<JsonReply> PostAsync(string path, string body, string? timeout = null, string? header = null) =>
        SendAsync(HttpMethod.Post, path, new ByteArrayContent(Encoding.UTF8.GetBytes(body)), timeout: timeout, header: header);

    public Task<JsonReply> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    /// <summary>Sends a request as a browser would, with optional Host and Origin headers.</summary>
    public Task<JsonReply> BrowseAsync(HttpMethod method, string path, string? host, string? origin, Version? version = null) =>
        SendAsync(method, path, method == HttpMethod.Get ? null : new StringContent("{}"), version, host: host, origin: origin);

    public async Task<JsonReply> SendAsync(
        HttpMethod method, string path, HttpContent? content, Version? version = null, string? timeout = null,
        string? header = null, string? host = null, string? origin = null)
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = content, Version = version ?? HttpVersion.Version11, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        if (timeout is not null)
        {
            request.Headers.Add("Grpc-Timeout", timeout);
        }

        if (header is not null)
        {
            var parts = header.Split(": ");
            request.Headers.Add(parts[0], parts.ElementAtOrDefault(1) ?? "true");
        }

        request.Headers.Host = host;
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var response = await _http.SendAsync(request);
        response.Version.ShouldBe(request.Version);
        return new JsonReply(
            (int)response.StatusCode, response.Content.Headers.ContentType?.ToString(), Compact(await response.Content.ReadAsStringAsync()),
            response.Content.Headers.Allow.SingleOrDefault());
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Removes white space between the tokens of each line of JSON.</summary>
    private static string Compact(string body) => string.Join('\n', body.Split('\n').Select(line =>
        line.StartsWith('{') ? JsonNode.Parse(line)!.ToJsonString(new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }) : line));
}
