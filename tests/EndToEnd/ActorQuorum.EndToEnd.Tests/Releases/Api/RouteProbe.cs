using System.Net;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Asks a running server whether it has a route. The requests are empty.</summary>
internal sealed class RouteProbe(string address) : IDisposable
{
    private const string Unimplemented = "12";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{address}") };

    public void Dispose() => _http.Dispose();

    /// <param name="item">For example <c>route GET /health</c> or <c>route gRPC /etcdserverpb.KV/Put</c>.</param>
    public Task<bool> IsServedAsync(string item) => item.Split(' ') switch
    {
        [_, "gRPC", var path] => HasMethodAsync(path),
        [_, var verb, var path] => HasPathAsync(new HttpMethod(verb), path),
        _ => throw new FormatException($"'{item}' is not a route."),
    };

    public Task<string> GetAsync(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    /// <summary>Ends the streams that send nothing, not even headers, until something happens.</summary>
    private static HttpRequestMessage CreateRequest(HttpMethod verb, string path) =>
        new(verb, path) { Headers = { { "grpc-timeout", "2S" } } };

    private async Task<bool> HasMethodAsync(string path)
    {
        using var request = CreateRequest(HttpMethod.Post, path);
        (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        request.Content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } };
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.IsSuccessStatusCode
            && !(response.Headers.TryGetValues("grpc-status", out var status) && status.Contains(Unimplemented));
    }

    private async Task<bool> HasPathAsync(HttpMethod verb, string path)
    {
        using var request = CreateRequest(verb, path);
        if (verb == HttpMethod.Post) request.Content = new StringContent("{}");
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.StatusCode switch
        {
            // A method that does not find a lease or a member also answers 404, but with a gRPC code.
            HttpStatusCode.NotFound => (await response.Content.ReadAsStringAsync()).Contains("\"code\":5", StringComparison.Ordinal),
            HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotImplemented => false,
            _ => true,
        };
    }
}
