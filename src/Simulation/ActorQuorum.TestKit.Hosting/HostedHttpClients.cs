using System.Collections;
using System.Runtime.CompilerServices;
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
    /// <summary>
    /// A sentinel that replaces the default timeout before the application configures a client, so that an explicit timeout of 100 seconds
    /// can be told apart from the default.
    /// </summary>
    private static readonly TimeSpan s_defaultTimeout = TimeSpan.FromSeconds(100) + TimeSpan.FromTicks(1);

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
        var actions = (IList)options.GetType().GetProperty("HttpClientActions")!.GetValue(options)!;
        actions.Insert(0, (HttpClient client) =>
        {
            client.Timeout = s_defaultTimeout;
            GetHandler(client) = new VirtualTimeout(client, time) { InnerHandler = GetHandler(client) };
        });
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_handler")]
    private static extern ref HttpMessageHandler GetHandler(HttpMessageInvoker client);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_source")]
    private static extern ref CancellationTokenSource GetSource(ref CancellationToken token);

    /// <summary>
    /// The first handler of one client. The client has just started a real timer on the source of the request's token, so the handler stops
    /// that timer and starts a virtual one. The application can therefore read and change <see cref="HttpClient.Timeout"/> as usual.
    /// </summary>
    private sealed class VirtualTimeout(HttpClient client, TimeProvider time) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var timer = ReplaceTimer(cancellationToken);
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var timer = ReplaceTimer(cancellationToken);
            return base.Send(request, cancellationToken);
        }

        private ITimer? ReplaceTimer(CancellationToken token)
        {
            if (client.Timeout == Timeout.InfiniteTimeSpan) return null;
            var source = GetSource(ref token);
            source.CancelAfter(Timeout.InfiniteTimeSpan);
            (RuntimeEvents.Observer as UserThreads)?.OnHttpTimerStopped();
            return client.Timeout == s_defaultTimeout
                ? null
                : time.CreateTimer(_ => source.Cancel(), null, client.Timeout, Timeout.InfiniteTimeSpan);
        }
    }
}
