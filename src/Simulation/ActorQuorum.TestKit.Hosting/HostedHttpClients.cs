using System.Collections;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Runtime;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Removes the two real-time timers of <c>AddHttpClient</c> from a <see cref="SimulatedHost"/>, because they would make a run
/// nondeterministic. A client's timeout moves to the virtual clock, and handlers never expire.
/// </summary>
/// <remarks>The options are public, but they are reached through reflection so that this package needs no further dependency.</remarks>
internal static class HostedHttpClients
{
    public static void Simulate(IServiceCollection services, TimeProvider time)
    {
        if (Type.GetType("Microsoft.Extensions.Http.HttpClientFactoryOptions, Microsoft.Extensions.Http") is not { } type) return;
        Action<object> configure = options => Configure(options, time);
        var setup = Activator.CreateInstance(typeof(PostConfigureOptions<>).MakeGenericType(type), null, configure)!;
        services.AddSingleton(typeof(IPostConfigureOptions<>).MakeGenericType(type), setup);
    }

    private static void Configure(object options, TimeProvider time)
    {
        options.GetType().GetProperty("HandlerLifetime")!.SetValue(options, Timeout.InfiniteTimeSpan);
        var actions = (IList)options.GetType().GetProperty("HttpMessageHandlerBuilderActions")!.GetValue(options)!;
        actions.Add((object builder) => ((IList<DelegatingHandler>)builder.GetType().GetProperty("AdditionalHandlers")!.GetValue(builder)!)
            .Insert(0, new VirtualTimeout(time)));
    }

    /// <summary>
    /// Replaces the real timers that the client has just started for a request with virtual ones. It runs before the application's
    /// handlers, except those that an <c>IHttpMessageHandlerBuilderFilter</c> adds.
    /// </summary>
    private sealed class VirtualTimeout(TimeProvider time) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            (RuntimeEvents.Observer as UserThreads)?.MoveHttpTimersTo(time);
            return base.SendAsync(request, cancellationToken);
        }

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            (RuntimeEvents.Observer as UserThreads)?.MoveHttpTimersTo(time);
            return base.Send(request, cancellationToken);
        }
    }
}
