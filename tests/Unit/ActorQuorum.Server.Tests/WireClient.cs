using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests;

/// <summary>A response: the HTTP status, the gRPC status and the bytes of the frame.</summary>
internal sealed record WireReply(HttpStatusCode Http, int? Code, string? Message, byte[] Body)
{
    public T Read<T>(MessageParser<T> parser)
        where T : IMessage<T>
    {
        Code.ShouldBe(0, Message);
        Body[0].ShouldBe((byte)0);
        BinaryPrimitives.ReadUInt32BigEndian(Body.AsSpan(1)).ShouldBe((uint)Body.Length - 5);
        return parser.ParseFrom(Body, 5, Body.Length - 5);
    }
}

/// <summary>Calls methods over HTTP/2 directly, so that a test can send invalid gRPC.</summary>
internal sealed class WireClient(string address, SslClientAuthenticationOptions? tls = null) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { SslOptions = tls ?? new(), UseProxy = false })
    {
        BaseAddress = new Uri((tls is null ? "http://" : "https://") + address),
        Timeout = TimeSpan.FromSeconds(60),
    };

    public string? UserAgent { get; init; }

    public static byte[] Frame(IMessage message) => Frame(message.ToByteArray());

    public static byte[] Frame(byte[] message, byte flag = 0, uint? claimedLength = null)
    {
        var frame = new byte[5 + message.Length];
        frame[0] = flag;
        BinaryPrimitives.WriteUInt32BigEndian(frame.AsSpan(1), claimedLength ?? (uint)message.Length);
        message.CopyTo(frame, 5);
        return frame;
    }

    public Task<WireReply> CallAsync(string path, IMessage message, CancellationToken cancellationToken = default) =>
        SendAsync(path, Frame(message), cancellationToken: cancellationToken);

    /// <summary>Calls a method with etcd's header that requires a leader.</summary>
    public Task<WireReply> CallWithLeaderAsync(string path, IMessage message)
    {
        var content = new ByteArrayContent(Frame(message));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        return SendAsync(HttpMethod.Post, path, content, header: "hasleader");
    }

    public Task<WireReply> SendAsync(
        string path,
        byte[] body,
        string contentType = "application/grpc",
        string? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var content = new ByteArrayContent(body);
        content.Headers.ContentType = MediaTypeHeaderValue.Parse(contentType);
        return SendAsync(HttpMethod.Post, path, content, timeout, cancellationToken: cancellationToken);
    }

    public async Task<WireReply> SendAsync(
        HttpMethod method, string path, HttpContent? content, string? timeout = null, string? header = null,
        CancellationToken cancellationToken = default)
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = content, Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        request.Headers.TE.ParseAdd("trailers");
        if (UserAgent is not null) request.Headers.UserAgent.ParseAdd(UserAgent);
        if (timeout is not null)
        {
            request.Headers.Add("grpc-timeout", timeout);
        }

        if (header is not null)
        {
            request.Headers.Add(header, "true");
        }

        using var response = await _http.SendAsync(request, cancellationToken);
        var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        var code = Find(response, "grpc-status");
        return new WireReply(
            response.StatusCode, code is null ? null : int.Parse(code, CultureInfo.InvariantCulture), Find(response, "grpc-message"), body);
    }

    /// <summary>Calls a streaming method, and returns the response body as raw gRPC frames.</summary>
    public async Task<Stream> OpenAsync(string path, IMessage message)
    {
        var content = new ByteArrayContent(Frame(message));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = content, Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return await response.Content.ReadAsStreamAsync();
    }

    /// <summary>Reads the next message of a response stream.</summary>
    public static async Task<T> ReadAsync<T>(Stream answers, MessageParser<T> parser)
        where T : IMessage<T>
    {
        var header = new byte[5];
        await answers.ReadExactlyAsync(header).AsTask().InTime();
        var message = new byte[BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(1))];
        await answers.ReadExactlyAsync(message).AsTask().InTime();
        return parser.ParseFrom(message);
    }

    public void Dispose() => _http.Dispose();

    private static string? Find(HttpResponseMessage response, string name) =>
        response.TrailingHeaders.TryGetValues(name, out var found) || response.Headers.TryGetValues(name, out found)
            ? found.Single()
            : null;
}
