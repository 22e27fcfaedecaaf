using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server;

/// <summary>
/// Passes Kestrel's requests to the API. ASP.NET Core's host is not used, because it would install process-wide signal handlers and
/// trace every request.
/// </summary>
internal sealed class HttpApplication(EtcdApi api, RequestDelegate handle) : IHttpApplication<HttpCall>
{
    public HttpCall CreateContext(IFeatureCollection contextFeatures)
    {
        contextFeatures[typeof(IServiceProvidersFeature)] = api;

        // Reuse the context object that Kestrel kept from the previous request, to avoid an allocation per call.
        var container = contextFeatures as IHostContextContainer<HttpCall>;
        var call = container?.HostContext;
        if (call is null) call = new(new DefaultHttpContext(contextFeatures));
        else ((DefaultHttpContext)call.Http).Initialize(contextFeatures);
        container?.HostContext = call;
        contextFeatures[typeof(HttpCall)] = call;
        return call;
    }

    public void DisposeContext(HttpCall context, Exception? exception)
    {
        context.Reset();
        ((DefaultHttpContext)context.Http).Uninitialize();
    }

    public Task ProcessRequestAsync(HttpCall context) => handle(context.Http);
}
