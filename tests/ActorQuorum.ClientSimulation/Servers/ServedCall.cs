using ActorQuorum.ClientSimulation.Wire;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.ClientSimulation.Servers;

/// <summary>The server's end of a call.</summary>
internal sealed class ServedCall : ServerCallContext
{
    public ServedCall(string method, Metadata headers, Action<byte[]> answer, CancellationToken aborted)
    {
        MethodCore = method;
        RequestHeadersCore = headers;
        foreach (var header in headers)
            Http.Request.Headers[header.Key] = header.IsBinary ? Convert.ToBase64String(header.ValueBytes) : header.Value;
        Http.RequestAborted = aborted;
        Http.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(new FrameSplitter(answer)));

        // ServerCallContextExtensions.GetHttpContext looks here.
        UserState["__HttpContext"] = Http;
    }

    public DefaultHttpContext Http { get; } = new();

    public Inbox Requests { get; } = new();

    protected override string MethodCore { get; }

    protected override Metadata RequestHeadersCore { get; }

    protected override CancellationToken CancellationTokenCore => Http.RequestAborted;

    /// <summary>The client resets the call at its deadline.</summary>
    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override Metadata ResponseTrailersCore { get; } = [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => new(null, []);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
