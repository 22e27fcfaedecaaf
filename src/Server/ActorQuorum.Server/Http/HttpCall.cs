using System.IO.Pipelines;
using System.Net;
using ActorQuorum.Server.Buffers;
using ActorQuorum.Server.Calls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.Server.Http;

/// <summary>
/// The <see cref="ClientCall"/> for a gRPC or JSON request that arrived through Kestrel. It gives the services access to the request's
/// headers, addresses and response body, and is stored in the request's feature collection.
/// </summary>
internal sealed class HttpCall(HttpContext http) : ClientCall
{
    public HttpContext Http => http;

    public override CancellationToken Aborted
    {
        get => http.RequestAborted;
        set => http.RequestAborted = value;
    }

    public override PipeWriter Body => http.Response.BodyWriter;

    public override IPEndPoint? Client => http.Connection.RemoteIpAddress is { } address ? new(address, http.Connection.RemotePort) : null;

    public override IPEndPoint? Server => http.Connection.LocalIpAddress is { } address ? new(address, http.Connection.LocalPort) : null;

    /// <summary>Also true if both ends have the same address, as when a local client connects to the node's external address.</summary>
    public override bool IsLocal =>
        http.Connection.RemoteIpAddress is not { } remote
        || IPAddress.IsLoopback(remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote)
        || remote.Equals(http.Connection.LocalIpAddress);

    public override bool IsTls => http.Request.IsHttps;

    public override bool IsFast => http.Features.Get<IMemoryPoolFeature>() is ConnectionMemory { IsFast: true };

    public override CertificateUser? Certificate => http.Features.Get<CertificateUser>();

    public static HttpCall Of(HttpContext http) =>
        (HttpCall)(http.Features[typeof(HttpCall)] ??= new HttpCall(http));

    public override StringValues GetHeader(string name) => http.Request.Headers[name];

    public override void RegisterForDispose(IDisposable resource) => http.Response.RegisterForDispose(resource);

    public override IDisposable? ExemptBuffers(long sizeBytes) => ConnectionMemory.Exempt(http, sizeBytes);

    public override void Abort() => http.Abort();

    public override void CloseConnection(TimeSpan after)
    {
        // An HTTP/2 connection closes only after the grace period. An HTTP/1 connection has no CloseRequest, and closes without one.
        if (http.Features.Get<CloseRequest>()?.IsDue(after) != false) http.Connection.RequestClose();
    }
}
