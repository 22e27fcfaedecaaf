using System.Net;

namespace ActorQuorum.Server.Listening;

/// <summary>A Kestrel endpoint that binds no address. It receives the HTTP/1 connections from <see cref="SharedPort"/>.</summary>
internal sealed class Http1EndPoint : EndPoint
{
    public override string ToString() => "http1-of-the-same-port";
}
