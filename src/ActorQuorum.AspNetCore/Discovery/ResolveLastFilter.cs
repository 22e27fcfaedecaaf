using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Chooses the replica after a client's other handlers, so that a retry can go to another one.</summary>
internal sealed class ResolveLastFilter : IHttpMessageHandlerBuilderFilter
{
    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        var handlers = builder.AdditionalHandlers;
        var discovery = typeof(ServiceEndpointResolver).Assembly;
        foreach (var resolving in handlers.Where(handler => handler.GetType().Assembly == discovery).ToList())
        {
            handlers.Remove(resolving);
            handlers.Add(resolving);
        }
    };
}
