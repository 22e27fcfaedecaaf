using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// Replaces .NET's service discovery handler in each HTTP client with a <see cref="ReplicaHandler"/> at the end of the pipeline, so that a
/// retry by an earlier handler can go to a different replica.
/// </summary>
/// <remarks>
/// The filter resolves its services only at the first request, to avoid a dependency cycle: they need loggers, and a logger can need an
/// HTTP client.
/// </remarks>
internal sealed class ResolveLastFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter, IDisposable
{
    private readonly ReplicaHealthTable _health = new();

    /// <summary>All clients share one resolver, because each resolver leaks a timer when it is disposed (dotnet/extensions#7670).</summary>
    private readonly Lazy<HttpMessageInvoker> _resolver =
        new(() => ReplicaHandler.CreateResolver(services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>()));

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        var handlers = builder.AdditionalHandlers;
        var resolving = handlers.Where(handler => handler.GetType().Assembly == typeof(ServiceEndpointResolver).Assembly).ToList();
        foreach (var handler in resolving) handlers.Remove(handler);
        if (resolving.Count == 0) return;
        handlers.Add(new ReplicaHandler(_resolver, _health, services));
        try
        {
            if (builder.PrimaryHandler is SocketsHttpHandler sockets) sockets.ConnectCallback ??= ReplicaHandler.ConnectAsync;
        }
        catch (InvalidOperationException)
        {
            // The application shares a handler that is already in use and cannot be changed, so that handler's own connect timeout applies.
        }
    };

    public void Dispose()
    {
        if (_resolver.IsValueCreated) _resolver.Value.Dispose();
    }
}
