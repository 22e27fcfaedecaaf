using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server.Listening;

/// <summary>The options of the server's own Kestrel.</summary>
internal static class KestrelSettings
{
    // The stream limit per connection is the node's pending-request limit divided by ConnectionsToFill, so that one client cannot
    // exhaust it. MinStreams leaves enough streams for a client that waits for many locks.
    private const int MinStreams = 100;
    private const int ConnectionsToFill = 4;

    // How much unread data is buffered per HTTP/2 connection and stream. Kestrel's defaults are too much for thousands of
    // connections. Values smaller than these would slow down large puts over high-latency links.
    private const int ConnectionWindowBytes = 256 << 10;
    private const int StreamWindowBytes = 192 << 10;

    public static KestrelServerOptions Create(LimitOptions limits)
    {
        var options = new KestrelServerOptions { AddServerHeader = false, RequestHeaderEncodingSelector = AuthorityEncoding.ForHeader };

        // Message sizes are checked per frame instead, so that clients get a gRPC error rather than Kestrel's HTTP error.
        options.Limits.MaxRequestBodySize = null;
        options.Limits.Http2.MaxStreamsPerConnection = Math.Max(MinStreams, limits.PendingRequests / ConnectionsToFill);
        options.Limits.Http2.InitialConnectionWindowSize = ConnectionWindowBytes;
        options.Limits.Http2.InitialStreamWindowSize = StreamWindowBytes;
        options.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);
        return options;
    }

    /// <summary>Adds an endpoint. The result has the assigned port once Kestrel has started.</summary>
    public static ListenOptions AddListener(this KestrelServerOptions options, EndPoint endPoint, HttpProtocols protocols)
    {
        ListenOptions? listener = null;
        options.Listen(endPoint, listen => (listen.Protocols, listener) = (protocols, listen));
        return listener!;
    }
}
