using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server;

/// <summary>
/// Passes Kestrel's requests to the API. ASP.NET Core's host is not used, because it would install process-wide signal handlers and
/// trace every request.
/// </summary>
internal sealed class HttpApplication(EtcdApi api, RequestDelegate handle) : IHttpApplication<HttpContext>
{
    public HttpContext CreateContext(IFeatureCollection contextFeatures)
    {
        contextFeatures[typeof(IServiceProvidersFeature)] = api;
        if (contextFeatures is not IHostContextContainer<HttpContext> container)
        {
            return new DefaultHttpContext(contextFeatures);
        }

        // Reuse the context from the previous request.
        if (container.HostContext is DefaultHttpContext cached)
        {
            cached.Initialize(contextFeatures);
            return cached;
        }

        return container.HostContext = new DefaultHttpContext(contextFeatures);
    }

    public void DisposeContext(HttpContext context, Exception? exception) => ((DefaultHttpContext)context).Uninitialize();

    public Task ProcessRequestAsync(HttpContext context) => handle(context);
}
