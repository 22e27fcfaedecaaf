using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace ActorQuorum.Formats.Generator.Answers;

/// <summary>A client for a node's JSON gateway. It shares no code with the product, so it treats all releases alike.</summary>
internal sealed class Gateway(string address) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new($"http://{address}/v3/"), Timeout = TimeSpan.FromSeconds(60),
    };

    public string? Token { get; set; }

    /// <summary>A header for all further requests, or null.</summary>
    public (string Name, string Value)? Header { get; set; }

    public static long Number(JsonNode? node) => node is null ? 0 : long.Parse(node.ToString(), CultureInfo.InvariantCulture);

    public static byte[] Bytes(JsonNode? node) => Convert.FromBase64String(node?.ToString() ?? "");

    public static IEnumerable<JsonNode> Items(JsonNode? node) => node?.AsArray().OfType<JsonNode>() ?? [];

    /// <exception cref="GatewayException">The node refused the request.</exception>
    public async Task<JsonNode> CallAsync(string route, object? request = null, CancellationToken cancellationToken = default)
    {
        using var response = await SendAsync(route, request, cancellationToken);
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new GatewayException(route, response.StatusCode, text);
    }

    public async Task<bool> SupportsAsync(string route)
    {
        using var response = await SendAsync(route, null, CancellationToken.None);
        return response.StatusCode is not (HttpStatusCode.NotFound or HttpStatusCode.NotImplemented);
    }

    /// <summary>Whether the node has a leader and serves linearizable reads.</summary>
    public async Task<bool> IsReadyAsync()
    {
        using var response = await _http.GetAsync(new Uri("/health?exclude=NOSPACE", UriKind.Relative));
        return response.IsSuccessStatusCode;
    }

    public async Task LogInAsync(string name, string password)
    {
        Token = null;
        Token = (await CallAsync("auth/authenticate", new { name, password }))["token"]!.ToString();
    }

    /// <summary>Returns as soon as the headers of the response have arrived. Byte arrays in the request are sent in base64.</summary>
    public async Task<HttpResponseMessage> SendAsync(string route, object? request, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, route)
        {
            Content = new StringContent(JsonSerializer.Serialize(request ?? new { }), Encoding.UTF8, "application/json"),
        };
        if (Token is not null) message.Headers.TryAddWithoutValidation("Authorization", Token);
        if (Header is var (name, value)) message.Headers.TryAddWithoutValidation(name, value);
        return await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
    }

    public void Dispose() => _http.Dispose();
}

internal sealed class GatewayException(string route, HttpStatusCode status, string body) : Exception($"{route} failed ({status}): {body}")
{
    /// <summary>The gRPC status code.</summary>
    public long Code => Gateway.Number(JsonNode.Parse(body)!["code"]);
}
