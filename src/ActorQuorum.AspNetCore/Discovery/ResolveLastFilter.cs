using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Chooses the replica after a client's other handlers, so that a retry can go to another one.</summary>
/// <remarks>It gets its services at the first request. They need loggers, and a logger can need an HTTP client.</remarks>
internal sealed class ResolveLastFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter, IDisposable
{
    private readonly Reachability _reachability = new();

    /// <summary>All clients share one resolver, because each leaves a timer behind at its end (dotnet/extensions#7670).</summary>
    private readonly Lazy<HttpMessageInvoker> _resolver =
        new(() => ReplicaHandler.CreateResolver(services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>()));

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        var handlers = builder.AdditionalHandlers;
        var resolving = handlers.Where(handler => handler.GetType().Assembly == typeof(ServiceEndpointResolver).Assembly).ToList();
        foreach (var handler in resolving) handlers.Remove(handler);
        if (resolving.Count == 0) return;
        handlers.Add(new ReplicaHandler(_resolver, _reachability, services));
        try
        {
            if (builder.PrimaryHandler is SocketsHttpHandler sockets) sockets.ConnectCallback ??= ReplicaHandler.ConnectAsync;
        }
        catch (InvalidOperationException)
        {
            // The program shares a handler that is in use. Its own timeouts apply then.
        }
    };

    public void Dispose()
    {
        if (_resolver.IsValueCreated) _resolver.Value.Dispose();
    }
}
