using System.Collections;
using System.Runtime.CompilerServices;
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

    /// <summary>
    /// The timeout of a client whose real timeout is simulated. Timers truncate it to infinite, but it differs from that value, so that it
    /// shows whether the application has disabled the timeout afterwards, as a typed client's constructor can.
    /// </summary>
    private static readonly TimeSpan s_simulatedTimeout = Timeout.InfiniteTimeSpan - TimeSpan.FromTicks(1);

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
        GetList(options, "HttpClientActions").Insert(0, (HttpClient client) => { client.Timeout = s_defaultTimeout; });
        GetList(options, "HttpClientActions").Add((HttpClient client) =>
        {
            // Simulate only a timeout that the application has set explicitly.
            var timeout = client.Timeout == s_defaultTimeout ? Timeout.InfiniteTimeSpan : client.Timeout;
            client.Timeout = Timeout.InfiniteTimeSpan;
            if (timeout == Timeout.InfiniteTimeSpan) return;
            GetTimeout(client) = s_simulatedTimeout;
            GetHandler(client) = new VirtualTimeout(client, timeout, time) { InnerHandler = GetHandler(client) };
        });
    }

    private static IList GetList(object owner, string property) => (IList)owner.GetType().GetProperty(property)!.GetValue(owner)!;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_timeout")]
    private static extern ref TimeSpan GetTimeout(HttpClient client);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_handler")]
    private static extern ref HttpMessageHandler GetHandler(HttpMessageInvoker client);

    /// <summary>Fails a request with the exception that <see cref="HttpClient.Timeout"/> causes.</summary>
    private sealed class VirtualTimeout(HttpClient client, TimeSpan timeout, TimeProvider time) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (client.Timeout != s_simulatedTimeout) return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            using var expiry = new CancellationTokenSource(timeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(expiry.Token, cancellationToken);
            try
            {
                return await base.SendAsync(request, either.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException error) when (expiry.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                var message = FormattableString.Invariant($"The HttpClient.Timeout of {timeout.TotalSeconds} seconds has elapsed.");
                throw new TaskCanceledException(message, new TimeoutException(error.Message, error), error.CancellationToken);
            }
        }
    }
}
