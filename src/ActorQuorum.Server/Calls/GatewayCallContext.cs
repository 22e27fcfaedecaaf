using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Calls;

/// <summary>The gRPC context for a call that arrived through the JSON gateway.</summary>
internal sealed class GatewayCallContext(HttpContext http, string method, DateTime deadline, CancellationToken cancellationToken)
    : ServerCallContext
{
    private static readonly AuthContext s_anonymous = new(null, []);

    // ServerCallContextExtensions.GetHttpContext looks here.
    private readonly Dictionary<object, object> _state = new() { ["__HttpContext"] = http };

    /// <summary>Counts a response that the service writes to the body itself.</summary>
    public Action<int>? RecordSent { get; set; }

    /// <summary>Frames the messages of a stream, or is null if the server does that.</summary>
    public ResponseChunks? Chunks { get; set; }

    protected override string MethodCore => method;

    protected override string HostCore => http.Request.Host.Value ?? "";

    protected override string PeerCore => $"{http.Connection.RemoteIpAddress}:{http.Connection.RemotePort}";

    protected override DateTime DeadlineCore => deadline;

    /// <summary>Always empty, because some HTTP header names are invalid in gRPC. Services use the <see cref="HttpContext"/>.</summary>
    protected override Metadata RequestHeadersCore { get; } = [];

    protected override CancellationToken CancellationTokenCore => cancellationToken;

    protected override Metadata ResponseTrailersCore { get; } = [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => s_anonymous;

    protected override IDictionary<object, object> UserStateCore => _state;

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
