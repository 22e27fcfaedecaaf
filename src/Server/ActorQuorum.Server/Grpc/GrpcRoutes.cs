using ActorQuorum.Commands;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Etcd;
using ActorQuorum.Server.Metrics;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace ActorQuorum.Server.Grpc;

/// <summary>A gRPC method and the handler that Grpc.AspNetCore built for it.</summary>
internal sealed record GrpcRoute(IMethod Method, RequestDelegate HandleAsync, MethodMetrics Metrics)
{
    public bool IsLogin { get; } = CallAccess.IsLogin(Method);

    public bool IsKeepAlive { get; } = Method.Name == nameof(LeaseService.LeaseKeepAlive);

    /// <summary>The kind of request, if the method belongs to the KV service.</summary>
    public CommandKind? StoreKind { get; } = KeyValueBinding.GetKind(Method);
}

/// <summary>
/// The routing table in which <see cref="EtcdApi"/> looks up gRPC methods by request path. All paths are literals, so a dictionary suffices
/// and is cheaper than ASP.NET Core's routing middleware.
/// </summary>
internal sealed class GrpcRoutes
{
    private readonly Dictionary<string, GrpcRoute> _routes = new(StringComparer.Ordinal);

    public GrpcRoutes(IServiceProvider services, Action<IEndpointRouteBuilder> mapServices)
    {
        var builder = new Builder(services);
        mapServices(builder);
        foreach (var endpoint in builder.DataSources.SelectMany(source => source.Endpoints))
        {
            var method = endpoint.Metadata.GetRequiredMetadata<GrpcMethodMetadata>().Method;
            var metrics = endpoint.Metadata.GetMetadata<MethodMetrics>() ?? new(method);
            _routes.Add(method.FullName, new(method, endpoint.RequestDelegate!, metrics));
        }
    }

    public GrpcRoute? Find(HttpRequest request) =>
        HttpMethods.IsPost(request.Method) && _routes.TryGetValue(request.Path.Value!, out var route) ? route : null;

    /// <summary>Whether the path belongs to a known service, even if its method is unknown.</summary>
    public bool HasService(string path) =>
        path.Split('/', 3) is [_, var service, _] && _routes.Values.Any(route => route.Method.ServiceName == service);

    private sealed class Builder(IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(services);
    }
}
