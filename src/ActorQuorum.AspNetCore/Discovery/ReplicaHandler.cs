using System.Net.Sockets;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// Passes over the replicas that cannot be reached. A circuit breaker above it would count their failures against all replicas. It repeats
/// a request only if that was not sent, or if it only reads and its replica's machine is gone.
/// </summary>
internal sealed class ReplicaHandler(Lazy<HttpMessageInvoker> resolver, Reachability reachability, IServiceProvider services)
    : DelegatingHandler
{
    private const int MaxAttempts = 16;

    /// <summary>Other requests take their turns in between, so one request can meet the same replica again.</summary>
    private const int MaxTurns = 256;

    /// <summary>A replica that gives no answer at all for this long gets no further requests, while others answer.</summary>
    private static readonly TimeSpan s_maxSilence = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan s_probePause = TimeSpan.FromSeconds(2);
    private static readonly HttpRequestOptionsKey<Delivery> s_delivery = new(typeof(ReplicaHandler).FullName!);

    /// <summary>Tells the sender to ask the resolver for the next replica.</summary>
    private static readonly HttpResponseMessage s_passedOver = new();

    public static HttpMessageInvoker CreateResolver(IServiceDiscoveryHttpMessageHandlerFactory factory) =>
        new(factory.CreateHandler(new ReturningHandler()));

    /// <summary>Opens all connections of a client. Only those to replicas get a time limit.</summary>
    public static ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        context.InitialRequestMessage.Options.TryGetValue(s_delivery, out var delivery) && delivery.Target is { } target
            && target.Is(context.DnsEndPoint)
            ? target.ConnectAsync(delivery.HasChoice, cancellationToken)
            : ReplicaAddress.OpenAsync(context.DnsEndPoint, cancellationToken);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        request.Options.Set(s_delivery, new(this, request.RequestUri?.Host ?? ""));
        while (true)
        {
            var response = await resolver.Value.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (response != s_passedOver) return response;
        }
    }

    private static bool IsUnsent(HttpRequestException error) => error.HttpRequestError is HttpRequestError.ConnectionError
        or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError
        || error.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused };

    /// <summary>A suspect replica's turn goes to the replicas that work, so a failing one gets no more than its own turns.</summary>
    private static bool ShouldSkip(ReplicaAddress target, IEnumerable<ReplicaAddress> others)
    {
        if (!target.IsSuspect && !target.IsFailing) return false;
        var peers = others.ToList();
        if (target.IsUnreachable) return peers.Exists(peer => !peer.IsUnreachable);
        if (target.IsSuspect && peers.Exists(CanTakeOver)) return true;
        return target.IsFailing && peers.Exists(peer => !peer.IsFailing && !peer.IsUnreachable) && !target.TryTakeTurn(peers);

        // A peer with errors may be quick only because it fails on the slow route.
        bool CanTakeOver(ReplicaAddress peer) => !peer.IsSuspect && !peer.IsFailing && !(target.ServesSlowRoute && peer.HasRecentError);
    }

    /// <summary>Waits for a request. Returns true instead if it can be repeated, and its replica's machine is gone.</summary>
    private static async Task<bool> WaitAsync(Task sending, ReplicaAddress target, bool canRepeat)
    {
        for (var pause = s_maxSilence; ; pause = s_probePause)
        {
            var answers = target.Answers;
            await sending.WaitAsync(pause, Scheduler.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sending.IsCompleted) return false;
            if (target.Answers != answers) continue;

            // Only once, so that a long request does not keep its replica out.
            if (pause == s_maxSilence) target.Suspect(isUnreachable: false);
            if (!canRepeat) return false;
            var probing = target.IsMachineGoneAsync();
            if (await Task.WhenAny(sending, probing).ConfigureAwait(false) == sending) return false;
            if (await probing.ConfigureAwait(false) && target.Answers == answers) return true;
        }
    }

    private async Task<HttpResponseMessage> SendResolvedAsync(HttpRequestMessage request, Delivery delivery, CancellationToken caller)
    {
        var replicas = services.GetRequiredService<QuorumEndpointProviderFactory>().ListReplicas(delivery.Service);
        if (replicas.Count == 0 || request.RequestUri is not { } url) return await base.SendAsync(request, caller).ConfigureAwait(false);
        var target = reachability.Of(url);
        var others = replicas.Where(next => next.Scheme == url.Scheme).Select(reachability.Of)
            .Where(other => other != target && !delivery.Failed.Contains(other));
        var hasBetter = delivery.Failed.Contains(target) ? others.Any() : ShouldSkip(target, others);
        if (hasBetter && ++delivery.Turns < MaxTurns) return s_passedOver;

        delivery.Target = target;
        delivery.HasChoice = delivery.Failed.Count + 1 < MaxAttempts && others.Any();
        var onlyReads = request.Content is null && (request.Method == HttpMethod.Get || request.Method == HttpMethod.Head);
        var canRepeat = delivery.HasChoice && onlyReads;

        // An idle connection can lead to a machine that is gone, and this request could not be taken back from it.
        if (delivery.HasChoice && !onlyReads && !target.WasJustSeen
            && await target.IsMachineGoneAsync().WaitAsync(caller).ConfigureAwait(false))
        {
            target.Suspect(isUnreachable: true);
            delivery.Failed.Add(target);
            return s_passedOver;
        }

        // .NET sends a request without content again if its connection closes. A refusal would then not prove that it was unsent.
        if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch) request.Content ??= new ByteArrayContent([]);

        // A request with content keeps its token, because it can go on after the response has begun.
        using var givenUp = canRepeat ? CancellationTokenSource.CreateLinkedTokenSource(caller) : null;
        try
        {
            target.OnCalled();
            var sending = base.SendAsync(request, givenUp?.Token ?? caller);
            if (await WaitAsync(sending, target, canRepeat).ConfigureAwait(false)) await givenUp!.CancelAsync().ConfigureAwait(false);
            var response = await sending.ConfigureAwait(false);
            target.OnAnswered(response);
            return response;
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException && !caller.IsCancellationRequested)
        {
            // After a redirect, the replica has handled the request, and another server has failed.
            var isAbandoned = givenUp?.IsCancellationRequested == true;
            if (!ReferenceEquals(request.RequestUri, url) && !isAbandoned) throw;
            delivery.Failed.Add(target);

            // A handler's ConnectTimeout has this inner exception.
            var isUnsent = error is HttpRequestException failure ? IsUnsent(failure) : error.InnerException is TimeoutException;
            target.Suspect(isUnreachable: isUnsent || isAbandoned);
            if (delivery.HasChoice && (isUnsent || isAbandoned)) return s_passedOver;
            throw;
        }
    }

    /// <summary>One request on its way through the replicas.</summary>
    private sealed record Delivery(ReplicaHandler Sender, string Service)
    {
        public List<ReplicaAddress> Failed { get; } = [];

        public int Turns { get; set; }

        public ReplicaAddress? Target { get; set; }

        /// <summary>Whether another replica could take it.</summary>
        public bool HasChoice { get; set; }
    }

    /// <summary>Gives a resolved request back to its client.</summary>
    private sealed class ReturningHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Options.TryGetValue(s_delivery, out var delivery);
            return delivery!.Sender.SendResolvedAsync(request, delivery, cancellationToken);
        }
    }
}
