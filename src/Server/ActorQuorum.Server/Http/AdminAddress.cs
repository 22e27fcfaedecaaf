using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Recognizes connections to the server's optional admin address (<c>server.admin-address</c>). When it is configured, administrative calls
/// and metrics are served only there, and are rejected at the client address.
/// </summary>
internal sealed class AdminAddress(ListenOptions listenOptions)
{
    public IPEndPoint EndPoint => listenOptions.IPEndPoint!;

    public bool IsUsedBy(ConnectionInfo connection) => Matches(connection.LocalIpAddress, connection.LocalPort);

    public bool Matches(IPEndPoint? local) => local is not null && Matches(local.Address, local.Port);

    private bool Matches(IPAddress? address, int port) =>
        port == EndPoint.Port
        && (EndPoint.Address.Equals(IPAddress.Any) || EndPoint.Address.Equals(IPAddress.IPv6Any) || EndPoint.Address.Equals(address));
}
