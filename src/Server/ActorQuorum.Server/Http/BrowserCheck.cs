using System.Net;
using ActorQuorum.Configuration;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Rejects cross-site requests, so that a malicious web page cannot use a visitor's browser to reach the API. The <c>Origin</c> header
/// reveals ordinary cross-site requests, and the <c>Host</c> header reveals DNS rebinding, in which another site's name resolves to this
/// node.
/// </summary>
internal sealed class BrowserCheck(IQuorumNode node, ServerOptions server)
{
    private const string AnyHost = "*";

    private readonly HashSet<string> _allowed = new(server.AllowedHosts, StringComparer.OrdinalIgnoreCase);
    private readonly string[] _ownNames =
    [
        "localhost", Environment.MachineName, Dns.GetHostName(),
        .. server.ListenAddresses.Concat(server.MonitoringAddresses).Append(server.AdminAddress ?? "")
            .Select(address => new HostString(address).Host),
    ];

    /// <summary>Returns the error with which to reject the request, or null if it is allowed.</summary>
    public Status? Validate(HttpRequest request)
    {
        // TLS prevents DNS rebinding, because the client checks the host name against the node's certificate. This does not apply if
        // IsHttps was only set from a proxy's X-Forwarded-Proto header.
        var isTls = request.IsHttps && !request.Headers.ContainsKey("X-Original-Proto");
        if (!isTls && !IsOwnName(request.Host.Host))
        {
            return PermissionDenied(
                $"this node does not know the host name '{request.Host.Host}'. "
                + "Use an IP address, or add the name to server.allowed-hosts");
        }

        return request.Headers.Origin is [{ } origin, ..] && !IsOwnOrigin(origin, request.Host)
            ? PermissionDenied(
                $"web pages from '{origin}' cannot use this node. To allow them, add their host name to server.allowed-hosts")
            : null;
    }

    private static Status PermissionDenied(string problem) =>
        new(StatusCode.PermissionDenied, $"actorquorum: {problem} in the node's configuration.");

    /// <summary>IP addresses are always accepted, because DNS rebinding requires a host name.</summary>
    private bool IsOwnName(string host)
    {
        var name = host.TrimEnd('.');
        return name.Length == 0
            || IPAddress.TryParse(name, out _)
            || _ownNames.Contains(name, StringComparer.OrdinalIgnoreCase)
            || IsAllowed(name)
            || name.Equals(new HostString(node.Status.Self.ClientAddress).Host, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Whether the page that sent the request is this node's own, or is allowed. Browsers send the origin <c>null</c> for pages without a
    /// host, such as local files.
    /// </summary>
    private bool IsOwnOrigin(string origin, HostString host) => Uri.TryCreate(origin, UriKind.Absolute, out var page)
        ? page.Authority.Equals(host.Value, StringComparison.OrdinalIgnoreCase) || IsAllowed(page.IdnHost)
        : _allowed.Contains(AnyHost);

    private bool IsAllowed(string name) => _allowed.Contains(name) || _allowed.Contains(AnyHost);
}
