using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// The endpoints of a cluster. A request goes first to the endpoint that responded most recently, then to the others in order, with
/// recently failed endpoints last. If no node responds quickly, the slow ones are probed again with a longer timeout. A write is
/// retried only if the previous attempt is known to have had no effect. If no endpoint accepts a request, all are tried again.
/// </summary>
/// <param name="endpoints">The endpoints in the order in which they are tried.</param>
/// <param name="hasLogin">Whether the first call to an endpoint also logs in.</param>
/// <param name="prefersLeader">Whether requests go to the leader first, once it is found.</param>
internal sealed class EndpointGroup(IReadOnlyList<Endpoint> endpoints, bool hasLogin, bool prefersLeader = false) : IDisposable
{
    /// <summary>Limits the copies of slow calls that are under way, so that they add little to an overloaded cluster.</summary>
    private const int MaxCopies = 64;

    private static readonly TimeSpan s_probeTimeout = TimeSpan.FromSeconds(1);

    // Allows for the time that the server takes to hash the password.
    private static readonly TimeSpan s_probeTimeoutWithLogin = TimeSpan.FromSeconds(3);

    private readonly LeaderSearch? _leaders = prefersLeader && endpoints.Count > 1 ? new(endpoints) : null;
    private volatile Endpoint? _preferred;
    private volatile Endpoint? _lastUsed;
    private long _answeredAt;
    private int _copies;

    private enum ProbeResult
    {
        Ready,
        Leaderless,

        /// <summary>The probe timed out. The node may be busy or paused.</summary>
        TimedOut,
        Unreachable,
    }

    public IReadOnlyList<Endpoint> Endpoints => endpoints;

    /// <summary>The endpoint that has got the last request, or the first one.</summary>
    public Endpoint Current => _lastUsed ?? endpoints[0];

    /// <summary>The endpoint for the next request, if one has answered so recently that it needs no probe.</summary>
    public Endpoint? Responsive => HasRecentAnswer ? _preferred : null;

    /// <summary>Why all endpoints have failed a request, unless one has answered since.</summary>
    public CallFailedException? LastFailure { get; private set; }

    /// <summary>Whether each endpoint is tried only once, even if there is time left.</summary>
    public bool TriesOnce { get; init; }

    public QuorumClientState State
    {
        get
        {
            var answeredAt = Volatile.Read(ref _answeredAt);
            if (LastFailure is not null || endpoints.All(endpoint => endpoint.Health.HasFailedSince(answeredAt)))
                return QuorumClientState.CutOff;
            return _preferred is null ? QuorumClientState.Searching : QuorumClientState.Connected;
        }
    }

    private bool HasRecentAnswer => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _answeredAt)) < s_probeTimeout;

    /// <summary>Sends a request to one endpoint after another until one answers, or the timeout ends.</summary>
    /// <param name="start">Starts the call.</param>
    /// <param name="isWrite">Whether the request can have an effect.</param>
    /// <param name="timeout">The total timeout across all endpoints.</param>
    /// <param name="cancellationToken">Cancels the call. A write may still take effect.</param>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, TimeSpan timeout,
        CancellationToken cancellationToken = default) =>
        CallAsync(start, isWrite, needsLeader: isWrite, timeout, first: null, cancellationToken);

    /// <summary>Tries <paramref name="first"/> before all others, unless it is null.</summary>
    public async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, bool needsLeader, TimeSpan timeout, Endpoint? first,
        CancellationToken cancellationToken)
    {
        var request = new Request<T>(start, isWrite, needsLeader, Deadline.After(timeout), cancellationToken);
        var recentlyUsed = first ?? Responsive;
        if (recentlyUsed is null) return await TryInOrderAsync(request, tried: null, failed: null).AnyContext();
        try
        {
            return await SendAsync(recentlyUsed, request).AnyContext();
        }
        catch (CallFailedException e) when (CanTryAnother(e.Failure, isWrite))
        {
            return await TryInOrderAsync(request, recentlyUsed, e).AnyContext();
        }
    }

    /// <summary>Probes and tries the endpoints. The first round leaves out one that has just failed.</summary>
    private async Task<T> TryInOrderAsync<T>(Request<T> request, Endpoint? tried, CallFailedException? failed)
    {
        var cancellationToken = request.CancellationToken;
        var next = new Queue<Endpoint>(InOrder().Where(endpoint => endpoint != tried));
        Queue<Endpoint>? late = null;
        var useLongTimeout = false;
        var leaderless = new Queue<Endpoint>();
        var isLastPass = false;
        List<CallFailedException> failures = failed is null ? [] : [failed];
        var refusal = failed?.Failure == CallFailure.WrongEndpoint ? failed : null;
        RetryRounds? rounds = null;
        List<CallFailedException>? earlier = null;
        while (true)
        {
            if (!next.TryDequeue(out var endpoint))
            {
                if (isLastPass)
                {
                    if (refusal is not null || TriesOnce) break;
                    rounds ??= new(request.Deadline.StartedAt, request.Deadline.Timeout);
                    var all = LastFailure = CallFailedException.Combine(failures);
                    if (!await rounds.WaitAsync(all, cancellationToken).AnyContext()) break;
                    (next, late, useLongTimeout, isLastPass) = (new(InOrder()), null, false, false);
                    (earlier, failures) = (failures, []);
                }
                else if (late is not null && !useLongTimeout)
                {
                    (next, useLongTimeout) = (late, true);
                }
                else
                {
                    (next, isLastPass) = (leaderless, true);
                }

                continue;
            }

            if (!isLastPass
                && await ProbeAsync(endpoint, request.Deadline.Remaining, useLongTimeout, cancellationToken).AnyContext()
                    is (var result, var failure)
                && result != ProbeResult.Ready)
            {
                // A node without a leader holds a request until it finds one, so it is tried last.
                if (result == ProbeResult.Leaderless) leaderless.Enqueue(endpoint);
                else if (result == ProbeResult.TimedOut && !useLongTimeout) (late ??= new()).Enqueue(endpoint);
                else failures.Add(failure!);
                continue;
            }

            try
            {
                return await SendAsync(endpoint, request).AnyContext();
            }
            catch (CallFailedException e) when (CanTryAnother(e.Failure, request.IsWrite))
            {
                failures.Add(e);
                if (e.Failure == CallFailure.WrongEndpoint) refusal ??= e;
            }
        }

        throw refusal ?? CallFailedException.Combine(failures, earlier);
    }

    private async Task<T> SendAsync<T>(Endpoint endpoint, Request<T> request)
    {
        _lastUsed = endpoint;
        for (var canLogIn = hasLogin; ; canLogIn = false)
        {
            try
            {
                var answer = await endpoint.CallAsync(request.Start, request.Deadline.Remaining, request.CancellationToken)
                    .AnyContext();
                OnAnswered(endpoint, request.NeedsLeader);
                return answer;
            }
            catch (CallFailedException e) when (canLogIn && Login.IsRejection(e.Message))
            {
                // The request had no effect, and the second attempt logs in again.
            }
            catch (Exception e) when (e is not CallFailedException { Failure: CallFailure.Refused })
            {
                Demote(endpoint);

                // Calls that fail quickly, or have short deadlines, never last until their own check.
                var wasSent = e is not CallFailedException { Failure: CallFailure.NotSent };
                if (wasSent && (!HasRecentAnswer || e is CallFailedException)) _ = endpoint.Health.CheckAsync();
                throw;
            }
        }
    }

    /// <summary>The endpoints in the order in which they are tried.</summary>
    public IEnumerable<Endpoint> InOrder()
    {
        var preferred = _preferred;
        return endpoints.OrderBy(endpoint => endpoint == preferred ? -1 : endpoint.FailedAt);
    }

    /// <summary>Reserves a place for the copy of a call. Return it with <see cref="EndCopy"/>.</summary>
    public bool TryBeginCopy()
    {
        if (Interlocked.Increment(ref _copies) <= MaxCopies) return true;
        EndCopy();
        return false;
    }

    public void EndCopy() => Interlocked.Decrement(ref _copies);

    /// <summary>Checks that a node is responsive, because a paused node accepts calls but never responds.</summary>
    public async Task EnsureResponsiveAsync(Endpoint endpoint, TimeSpan timeLeft, CancellationToken cancellationToken)
    {
        try
        {
            await GetStatusAsync(endpoint, timeLeft, useLongTimeout: false, cancellationToken).AnyContext();
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.Refused or CallFailure.WrongEndpoint or CallFailure.NotTaken)
        {
            // The node is responsive. The actual call will report the error.
        }
    }

    public void Dispose()
    {
        foreach (var endpoint in endpoints) endpoint.Dispose();
    }

    /// <summary>If <paramref name="needsLeader"/> is set, the answer can start a search for the leader.</summary>
    public void OnAnswered(Endpoint endpoint, bool needsLeader)
    {
        endpoint.FailedAt = 0;
        LastFailure = null;
        Volatile.Write(ref _answeredAt, Scheduler.Time.GetTimestamp());
        _lastUsed = endpoint;
        _preferred = _leaders?.Leader ?? endpoint;
        if (needsLeader) _leaders?.OnAnswered(endpoint);
    }

    /// <summary>Moves an endpoint that failed to the end of the order.</summary>
    private void Demote(Endpoint endpoint)
    {
        endpoint.FailedAt = Scheduler.Time.GetTimestamp();
        _leaders?.OnFailed(endpoint);
        if (_preferred == endpoint) _preferred = null;
    }

    private static bool CanTryAnother(CallFailure failure, bool isWrite) => failure switch
    {
        CallFailure.NotSent or CallFailure.NotTaken or CallFailure.WrongEndpoint => true,
        CallFailure.Unavailable or CallFailure.AnswerLost => !isWrite,
        _ => false,
    };

    /// <summary>Asks an endpoint for its status, because a paused node (SIGSTOP, a stuck disk) still accepts connections.</summary>
    private async Task<(ProbeResult Result, CallFailedException? Failure)> ProbeAsync(
        Endpoint endpoint, TimeSpan timeLeft, bool useLongTimeout, CancellationToken cancellationToken)
    {
        // Skip the probe if there is no other endpoint to fail over to.
        if (endpoints.Count == 1) return (ProbeResult.Ready, null);
        var generation = endpoint.Link.Generation;
        try
        {
            var status = await GetStatusAsync(endpoint, timeLeft, useLongTimeout, cancellationToken).AnyContext();
            return (endpoint.Health.OnStatus(status) ? ProbeResult.Ready : ProbeResult.Leaderless, null);
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.NotSent or CallFailure.AnswerLost)
        {
            Demote(endpoint);

            // Near the end of a request, a probe has too little time to judge a connection.
            if (timeLeft / (endpoints.Count + 1) >= s_probeTimeout) endpoint.Link.Replace(generation);
            return (e.Status?.StatusCode == StatusCode.DeadlineExceeded ? ProbeResult.TimedOut : ProbeResult.Unreachable, e);
        }
        catch (CallFailedException e)
        {
            return (e.Failure == CallFailure.NotTaken ? ProbeResult.Leaderless : ProbeResult.Ready, null);
        }
        catch (OperationCanceledException)
        {
            Demote(endpoint);
            throw;
        }
    }

    private Task<StatusResponse> GetStatusAsync(
        Endpoint endpoint, TimeSpan timeLeft, bool useLongTimeout, CancellationToken cancellationToken)
    {
        // Limit each probe, so that a hung endpoint does not use up the whole timeout.
        var (maxTimeout, share) = (hasLogin ? s_probeTimeoutWithLogin : s_probeTimeout, timeLeft / (endpoints.Count + 1));
        return endpoint.CallAsync(
            static (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Status, null, options, new StatusRequest()),
            useLongTimeout || share < maxTimeout ? share : maxTimeout, cancellationToken);
    }

    private readonly record struct Request<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> Start, bool IsWrite, bool NeedsLeader, Deadline Deadline,
        CancellationToken CancellationToken);
}
