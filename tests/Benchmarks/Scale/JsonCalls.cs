using System.Text;
using System.Text.Json;
using ActorQuorum.Server.Gateway;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Benchmarks.Scale;

/// <summary>Sends the calls of a generated gRPC client to the JSON gateway, so that one case serves both interfaces.</summary>
internal sealed class JsonCalls(string address) : CallInvoker, IDisposable
{
    private static readonly JsonFormatter s_formatter = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));
    private static readonly JsonParser s_parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    private static readonly Dictionary<string, string> s_paths =
        GatewayRoutes.Paths.DistinctBy(GatewayRoutes.Find).ToDictionary(path => GatewayRoutes.Find(path)!);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{address}") };

    /// <summary>The token of a login, which is sent with every call.</summary>
    public string? Token { get; init; }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        return new(ReadAsync(), Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, () => { });

        async Task<TResponse> ReadAsync()
        {
            using var response = await PostAsync(method, request, options.CancellationToken);
            return Parse<TResponse>(await response.Content.ReadAsStringAsync(options.CancellationToken));
        }
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var responses = new Responses<TResponse>(PostAsync(method, request, options.CancellationToken));
        return new(responses, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, responses.Dispose);
    }

    /// <summary>Only the first request is sent, because etcd's gateway stops reading once it has responded.</summary>
    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        var request = new SingleRequest<TRequest>();
        var responses = new Responses<TResponse>(PostFirstAsync());
        return new(
            request, responses, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, responses.Dispose);

        async Task<HttpResponseMessage> PostFirstAsync() => await PostAsync(method, await request.Written, options.CancellationToken);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    public void Dispose() => _http.Dispose();

    private static T Parse<T>(string json) => (T)s_parser.Parse(json, ((IMessage)Activator.CreateInstance<T>()!).Descriptor);

    private async Task<HttpResponseMessage> PostAsync(IMethod method, object message, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, s_paths[method.FullName])
        {
            Content = new StringContent(s_formatter.Format((IMessage)message), Encoding.UTF8, "application/json"),
        };
        if (Token is not null) request.Headers.TryAddWithoutValidation("Authorization", Token);
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (response.IsSuccessStatusCode) return response;
        using (response) throw new HttpRequestException(await response.Content.ReadAsStringAsync(cancellationToken));
    }

    private sealed class SingleRequest<T> : IClientStreamWriter<T>
    {
        private readonly TaskCompletionSource<T> _written = new();

        public Task<T> Written => _written.Task;

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message)
        {
            _written.SetResult(message);
            return Task.CompletedTask;
        }

        public Task CompleteAsync() => Task.CompletedTask;
    }

    /// <summary>Reads a stream's responses, each of which is a line with the object <c>{"result": …}</c>.</summary>
    private sealed class Responses<T>(Task<HttpResponseMessage> response) : IAsyncStreamReader<T>, IDisposable
    {
        private StreamReader? _lines;

        public T Current { get; private set; } = default!;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            _lines ??= new(await (await response).Content.ReadAsStreamAsync(cancellationToken));
            if (await _lines.ReadLineAsync(cancellationToken) is not { } line) return false;
            using var document = JsonDocument.Parse(line);
            Current = Parse<T>(document.RootElement.GetProperty("result").GetRawText());
            return true;
        }

        public void Dispose() => _lines?.Dispose();
    }
}
