using System.Net.Sockets;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The HTTP handler that adds client-side failover to service discovery. It skips unhealthy replicas itself, because a circuit breaker
/// higher in the pipeline would count one replica's failures against the whole service.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Pass the request to .NET's resolver, which picks the next replica in round-robin order and returns the request through
/// <see cref="ReturningHandler"/>.</item>
/// <item>If that replica is set aside, ask the resolver again.</item>
/// <item>Send the request, and record the outcome in <see cref="ReplicaHealthTable"/>.</item>
/// <item>Retry on another replica only if the request was never sent, or if it is a GET or HEAD and the replica's host is down.</item>
/// </list>
/// </remarks>
internal sealed class ReplicaHandler(Lazy<HttpMessageInvoker> resolver, ReplicaHealthTable health, IServiceProvider services)
    : DelegatingHandler
{
    private const int MaxAttempts = 16;

    /// <summary>
    /// The limit on skipped replicas. It is high because concurrent requests also advance the round robin, so one request can get the same
    /// replica repeatedly.
    /// </summary>
    private const int MaxSkips = 256;

    /// <summary>When a replica has returned no response to any request for this long, its host is probed.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan s_probePause = TimeSpan.FromSeconds(2);
    private static readonly HttpRequestOptionsKey<FailoverState> s_failoverKey = new(typeof(ReplicaHandler).FullName!);

    /// <summary>A sentinel response that makes <see cref="SendAsync"/> ask the resolver for the next replica.</summary>
    private static readonly HttpResponseMessage s_tryNextReplica = new();

    public static HttpMessageInvoker CreateResolver(IServiceDiscoveryHttpMessageHandlerFactory factory) =>
        new(factory.CreateHandler(new ReturningHandler()));

    /// <summary>The connect callback for all connections of a client. Only connections to replicas get the short connect timeout.</summary>
    public static ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        context.InitialRequestMessage.Options.TryGetValue(s_failoverKey, out var failover) && failover.Target is { } target
            && target.Is(context.DnsEndPoint)
            ? target.ConnectAsync(failover.HasAlternative, cancellationToken)
            : ReplicaHealth.OpenAsync(context.DnsEndPoint, cancellationToken);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        request.Options.Set(s_failoverKey, new(this, request.RequestUri?.Host ?? ""));
        while (true)
        {
            var response = await resolver.Value.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (response != s_tryNextReplica) return response;
        }
    }

    private static bool IsUnsent(HttpRequestException error) => error.HttpRequestError is HttpRequestError.ConnectionError
        or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError
        || error.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused };

    /// <summary>Waits for a response. Returns true if the replica's host is down, so that none will arrive.</summary>
    private static async Task<bool> WaitUnlessHostIsDownAsync(Task sending, ReplicaHealth target)
    {
        for (var pause = s_maxSilence; ; pause = s_probePause)
        {
            var responseCount = target.ResponseCount;
            await sending.WaitAsync(pause, Scheduler.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sending.IsCompleted) return false;
            if (target.ResponseCount != responseCount) continue;
            var probing = target.IsHostDownAsync();
            if (await Task.WhenAny(sending, probing).ConfigureAwait(false) == sending) return false;
            if (await probing.ConfigureAwait(false) && target.ResponseCount == responseCount) return true;
        }
    }

    private async Task<HttpResponseMessage> SendResolvedAsync(HttpRequestMessage request, FailoverState failover, CancellationToken caller)
    {
        var replicas = services.GetRequiredService<QuorumEndpointProviderFactory>().ListReplicas(failover.Service);
        if (replicas.Count == 0 || request.RequestUri is not { } url) return await base.SendAsync(request, caller).ConfigureAwait(false);
        var target = health.Of(url);
        var candidates = replicas.Where(next => next.Scheme == url.Scheme).Select(health.Of);
        var others = candidates.Where(other => other != target && !failover.Failed.Contains(other));

        // Skip a replica that has already failed this request, or is set aside, unless the same is true of all others.
        HashSet<ReplicaHealth>? setAside = null;
        if (target.IsUnreachable || target.HasTimedOut) setAside = ReplicaHealthTable.FindSetAside([.. candidates.Distinct()]);
        var hasBetter = failover.Failed.Contains(target)
            ? others.Any()
            : setAside is not null && setAside.Contains(target) && !setAside.IsSupersetOf(others);
        if (hasBetter && ++failover.Skips < MaxSkips) return s_tryNextReplica;

        failover.Target = target;
        failover.HasAlternative = failover.Failed.Count + 1 < MaxAttempts && others.Any();
        var isReadOnly = request.Content is null && (request.Method == HttpMethod.Get || request.Method == HttpMethod.Head);
        var canRetry = failover.HasAlternative && isReadOnly;

        // Probe the host before sending a request that cannot be retried. The pool may hold an idle connection to a host that has gone
        // down, and a request sent over that connection would be lost.
        if (failover.HasAlternative && !isReadOnly && !target.WasJustSeen
            && await target.IsHostDownAsync().WaitAsync(caller).ConfigureAwait(false))
        {
            target.OnConnectionFailed();
            failover.Failed.Add(target);
            return s_tryNextReplica;
        }

        // Give the request empty content, because .NET silently resends a request without content when its connection closes. If that
        // second connection were refused, the request would look unsent although the replica may have received it.
        if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch) request.Content ??= new ByteArrayContent([]);

        // A request with content keeps the caller's token, because its upload can continue after the response has begun.
        using var abandon = canRetry ? CancellationTokenSource.CreateLinkedTokenSource(caller) : null;
        var responseCount = target.ResponseCount;
        try
        {
            var sending = base.SendAsync(request, abandon?.Token ?? caller);
            if (abandon is not null && await WaitUnlessHostIsDownAsync(sending, target).ConfigureAwait(false))
                await abandon.CancelAsync().ConfigureAwait(false);
            var response = await sending.ConfigureAwait(false);
            target.OnResponse();
            return response;
        }
        catch (OperationCanceledException) when (caller.IsCancellationRequested)
        {
            target.OnTimedOut(responseCount);
            throw;
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException && !caller.IsCancellationRequested)
        {
            // If the URL has changed, the replica responded with a redirect, and the failure belongs to another server.
            var isAbandoned = abandon?.IsCancellationRequested == true;
            if (!ReferenceEquals(request.RequestUri, url) && !isAbandoned) throw;
            failover.Failed.Add(target);

            // When a handler's ConnectTimeout expires, it throws a cancellation whose inner exception is a TimeoutException.
            var isUnsent = error is HttpRequestException failure ? IsUnsent(failure) : error.InnerException is TimeoutException;
            target.OnConnectionFailed();
            if (failover.HasAlternative && (isUnsent || isAbandoned)) return s_tryNextReplica;
            throw;
        }
    }

    /// <summary>The failover state of one request.</summary>
    private sealed record FailoverState(ReplicaHandler Sender, string Service)
    {
        public List<ReplicaHealth> Failed { get; } = [];

        public int Skips { get; set; }

        public ReplicaHealth? Target { get; set; }

        /// <summary>Whether another replica could take the request.</summary>
        public bool HasAlternative { get; set; }
    }

    /// <summary>
    /// The inner handler of the shared resolver. It passes each resolved request back to the <see cref="ReplicaHandler"/> that sent it.
    /// </summary>
    private sealed class ReturningHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Options.TryGetValue(s_failoverKey, out var failover);
            return failover!.Sender.SendResolvedAsync(request, failover, cancellationToken);
        }
    }
}
