using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// Chooses the replica after a client's other handlers, so that a retry can go to another one. It passes over a replica that refuses the
/// connection, which a circuit breaker would count against all replicas.
/// </summary>
/// <remarks>It gets its services at the first request. They need loggers, and a logger can need an HTTP client.</remarks>
internal sealed class ResolveLastFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter, IDisposable
{
    private static readonly HttpRequestOptionsKey<ReplicaHandler> s_sender = new(typeof(ReplicaHandler).FullName!);

    /// <summary>All clients share one resolver, because each leaves a timer behind at its end (dotnet/extensions#7670).</summary>
    private readonly Lazy<HttpMessageInvoker> _resolver =
        new(() => new(services.GetRequiredService<IServiceDiscoveryHttpMessageHandlerFactory>().CreateHandler(new ReturningHandler())));

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        var handlers = builder.AdditionalHandlers;
        var resolving = handlers.Where(handler => handler.GetType().Assembly == typeof(ServiceEndpointResolver).Assembly).ToList();
        foreach (var handler in resolving) handlers.Remove(handler);
        if (resolving.Count > 0) handlers.Add(new ReplicaHandler(_resolver, services));
    };

    public void Dispose()
    {
        if (_resolver.IsValueCreated) _resolver.Value.Dispose();
    }

    private sealed class ReplicaHandler(Lazy<HttpMessageInvoker> resolver, IServiceProvider services) : DelegatingHandler
    {
        /// <summary>Other requests take their turns in between, so one request can meet the same replica again.</summary>
        private const int MaxAttempts = 16;

        private QuorumEndpointProviderFactory Replicas => services.GetRequiredService<QuorumEndpointProviderFactory>();

        public Task<HttpResponseMessage> SendResolvedAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            base.SendAsync(request, cancellationToken);

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var name = request.RequestUri?.Host ?? "";
            request.Options.Set(s_sender, this);
            for (var attempt = 1; ; attempt++)
            {
                try
                {
                    return await resolver.Value.SendAsync(request, cancellationToken).ConfigureAwait(false);
                }
                catch (HttpRequestException error)
                    when (error.Data.Contains(s_sender.Key) && attempt < MaxAttempts && Replicas.CountReplicas(name) > 1)
                {
                    // The request was not sent, so any method is safe to repeat.
                }
            }
        }
    }

    /// <summary>Gives a resolved request back to its client, and marks the error if the replica has refused the connection.</summary>
    private sealed class ReturningHandler : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var target = request.RequestUri;
            request.Options.TryGetValue(s_sender, out var sender);
            try
            {
                return await sender!.SendResolvedAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException error)
                when (error.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
            {
                // After a redirect, the replica has handled the request, and another server has refused.
                if (ReferenceEquals(request.RequestUri, target)) error.Data[s_sender.Key] = true;
                throw;
            }
        }
    }
}
