using ActorQuorum.Server.Endpoints;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Routing;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Extension methods that serve a node's etcd API and web page from an ASP.NET Core application.</summary>
public static class QuorumEndpointRouteBuilderExtensions
{
    // The application's own endpoints take precedence, because /health and /metrics are common paths.
    private const int PageOrder = 1;

    /// <summary>
    /// Serves etcd's v3 API over gRPC and JSON for the node that <c>AddActorQuorum</c> registered, along with <c>/health</c>,
    /// <c>/livez</c>, <c>/readyz</c>, <c>/version</c> and <c>/metrics</c>. If the application maps one of these five paths itself,
    /// its endpoint takes precedence.
    /// </summary>
    /// <remarks>
    /// The API is served on all of the application's ports, and can change and delete keys. It therefore rejects every call until you add
    /// <c>RequireAuthorization</c> or <c>AllowAnonymous</c>. The five monitoring paths need neither. Without TLS,
    /// gRPC requires an HTTP/2-only Kestrel endpoint (docs/dotnet/embed-aspnetcore.md).
    /// </remarks>
    /// <param name="endpoints">The route builder, usually a <see cref="WebApplication"/>.</param>
    /// <returns>A builder for adding conventions, such as <c>RequireAuthorization</c>, to all these endpoints.</returns>
    /// <exception cref="InvalidOperationException">
    /// No node is registered, or it has a setting that needs the node's own server, such as <c>server.tls</c>.
    /// </exception>
    public static IEndpointConventionBuilder MapActorQuorum(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var api = HostedApi.GetOrCreate(endpoints.ServiceProvider);
        var group = endpoints.MapGroup("");
        foreach (var path in HostedApi.ApiPaths) group.Map(path, api.HandleAsync).RejectUnlessAuthorized();
        foreach (var path in MonitorPages.Paths) group.Map(path, api.HandleAsync).WithOrder(PageOrder);
        return group;
    }

    /// <summary>Serves the cluster's web page from the node that <c>AddActorQuorum</c> registered.</summary>
    /// <remarks>
    /// The JSON API that the page needs is served under the same path, so <see cref="MapActorQuorum"/> is not required. That API can
    /// change and delete keys, so the page rejects every request until you add <c>RequireAuthorization</c> or <c>AllowAnonymous</c>
    /// (docs/dotnet/embed-aspnetcore.md).
    /// </remarks>
    /// <param name="endpoints">The route builder, usually a <see cref="WebApplication"/>.</param>
    /// <param name="path">The path of the page, for example <c>/quorum</c>.</param>
    /// <returns>A builder for adding conventions, such as <c>RequireAuthorization</c>, to the page.</returns>
    /// <exception cref="InvalidOperationException">
    /// No node is registered, or it has a setting that needs the node's own server, such as <c>server.tls</c>.
    /// </exception>
    public static IEndpointConventionBuilder MapActorQuorumDashboard(this IEndpointRouteBuilder endpoints, string path = "/quorum")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(path);
        var api = HostedApi.GetOrCreate(endpoints.ServiceProvider);
        return endpoints.Map(path.TrimEnd('/') + "/{**path}", context => api.HandleAsync(context, context.GetRouteValue("path") as string))
            .RejectUnlessAuthorized();
    }
}
