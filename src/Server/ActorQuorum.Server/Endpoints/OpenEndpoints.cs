using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Endpoints;

/// <summary>
/// Detects whether a host application exposes the etcd API to other machines without ASP.NET Core authorization, so that
/// <see cref="HostedApi"/> can log a warning.
/// </summary>
internal static class OpenEndpoints
{
    /// <summary>The endpoint metadata that marks the routes through which a client can change keys.</summary>
    public static object Marker { get; } = new();

    /// <summary>Returns the non-loopback listening addresses, or an empty list if all marked endpoints require authorization.</summary>
    /// <remarks><c>RequireHost</c> does not count, because the client chooses the <c>Host</c> header.</remarks>
    public static IReadOnlyList<string> FindAddresses(IServiceProvider services, IEnumerable<string> listening)
    {
        string[] remote = [.. listening.Where(address => !IsLocal(BindingAddress.Parse(address)))];
        if (remote.Length == 0) return [];
        var hasFallback = services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is not null;
        var endpoints = services.GetService<EndpointDataSource>()?.Endpoints ?? [];
        return endpoints.Any(endpoint => endpoint.Metadata.Contains(Marker) && IsOpen(endpoint.Metadata, hasFallback)) ? remote : [];
    }

    /// <summary>
    /// Whether an endpoint explicitly allows anonymous access, or is covered by neither its own authorization policy nor the application's
    /// fallback policy.
    /// </summary>
    private static bool IsOpen(EndpointMetadataCollection metadata, bool hasFallback) =>
        metadata.GetMetadata<IAllowAnonymous>() is not null
        || !(hasFallback || metadata.Any(item => item is IAuthorizeData or AuthorizationPolicy or IAuthorizationRequirementData));

    private static bool IsLocal(BindingAddress address) =>
        address.IsUnixPipe || address.IsNamedPipe || address.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || address.Host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(address.Host, out var ip) && IPAddress.IsLoopback(ip));
}
