using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// A client's connections to one cluster, and what it knows about them. Every call and stream goes through here. The session executes the
/// steps of the call's <see cref="Failover"/>, and learns from their results which endpoint to try first.
/// </summary>
internal sealed class Session : IEndpointOrder, IDisposable
{
    /// <summary>Limits the copies of slow calls that are under way, so that they add little to an overloaded cluster.</summary>
    private const int MaxCopies = 64;

    private static readonly TimeSpan s_probeTimeout = TimeSpan.FromSeconds(1);

    // Allows for the time that the server takes to hash the password.
    private static readonly TimeSpan s_probeTimeoutWithLogin = TimeSpan.FromSeconds(3);

    private readonly LeaderSearch? _leaders;
    private readonly ClusterSurvey _survey;
    private readonly SessionEndpoints _endpoints;
    private volatile Endpoint? _preferred;
    private volatile Endpoint? _lastUsed;
    private long _answeredAt;
    private int _copies;

    /// <param name="endpoints">The endpoints in the order in which they are tried at first.</param>
    /// <param name="prefersLeader">Whether requests go to the leader first, once it is found.</param>
    /// <param name="home">Shared with other sessions, or null.</param>
    /// <param name="source">Null if the endpoints never change.</param>
    public Session(IReadOnlyList<Endpoint> endpoints, bool prefersLeader = false, HomeCluster? home = null, EndpointSource? source = null)
    {
        Home = home ?? new();
        _survey = new(this, Home);
        _leaders = prefersLeader ? new(this) : null;
        _endpoints = new(endpoints, source, _survey);
    }

    public IReadOnlyList<Endpoint> Endpoints => _endpoints.All;

    public HomeCluster Home { get; }

    /// <summary>The endpoint that has got the last request, or the first one.</summary>
    public Endpoint Current => _lastUsed ?? Endpoints[0];

    /// <summary>The endpoint for the next request, if one has answered so recently that it needs no probe.</summary>
    public Endpoint? Responsive => HasRecentAnswer && _preferred is { IsRetired: false } preferred ? preferred : null;

    /// <summary>Why all endpoints have failed a request or a stream, unless one has answered since.</summary>
    public CallFailedException? Outage { get; private set; }

    public bool TriesOnce { get; init; }

    public QuorumClientState State
    {
        get
        {
            var answeredAt = Volatile.Read(ref _answeredAt);
            if (Outage is not null || Endpoints.All(endpoint => endpoint.Health.HasFailedSince(answeredAt)))
                return QuorumClientState.CutOff;
            return _preferred is null ? QuorumClientState.Searching : QuorumClientState.Connected;
        }
    }

    int IEndpointOrder.Count => Endpoints.Count;

    TimeSpan IEndpointOrder.ProbeTimeout => Endpoints[0].Login is null ? s_probeTimeout : s_probeTimeoutWithLogin;

    private bool HasRecentAnswer => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _answeredAt)) < s_probeTimeout;

    /// <summary>Sends a request until an endpoint answers it. After a cancellation, a write may still take effect.</summary>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, CancellationToken cancellationToken = default)
    {
        var failover = new Failover(rules with { First = rules.First ?? Responsive }, this, Scheduler.Time);
        return RunAsync(failover, endpoint => AttemptAsync(endpoint, start, rules, cancellationToken), cancellationToken);
    }

    /// <summary>Runs a call without a deadline, and begins it again at another endpoint, or on a new connection, when it breaks.</summary>
    /// <param name="serve">Makes one attempt. It throws a <see cref="CallFailedException"/> to get another.</param>
    /// <param name="rules">The rules for <paramref name="serve"/>.</param>
    /// <param name="clock">Measures the timeout.</param>
    /// <param name="cancellationToken">Cancels the probes and pauses.</param>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public Task<T> StreamAsync<T>(
        Func<StreamAttempt, Task<T>> serve, CallRules rules, TimeProvider clock, CancellationToken cancellationToken)
    {
        var failover = new Failover(rules, this, clock);
        return RunAsync(failover, AttemptStreamAsync, cancellationToken);

        async Task<T> AttemptStreamAsync(Endpoint endpoint)
        {
            var attempt = new StreamAttempt(endpoint, () => OnStreamWorks(endpoint, failover));
            try
            {
                if (!rules.AdmitsItself) await AdmitAsync(endpoint, rules, cancellationToken).AnyContext();
                return await serve(attempt).AnyContext();
            }
            finally
            {
                attempt.End();
            }
        }
    }

    /// <inheritdoc cref="ClusterSurvey.AdmitAsync"/>
    public Task AdmitAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        if (endpoint.IsRetired)
            throw new CallFailedException(CallFailure.NotSent, "the address is no longer in the settings") { Address = endpoint.Address };
        return _survey.MustAsk && !TriesOnce ? _survey.AdmitAsync(endpoint, rules, cancellationToken) : Task.CompletedTask;
    }

    /// <summary>Records an answer of the client's cluster, on a stream or to a call.</summary>
    public void OnClusterAnswered(Endpoint endpoint, bool hasQuorum)
    {
        Home.HasLogin = endpoint.Login is { IsInUse: true };
        Home.OnAnswered(hasQuorum);
        _survey.OnAnswered();
        _endpoints.Follow();
    }

    /// <summary>The endpoint that has answered last comes first, and those that have failed come last.</summary>
    public IEnumerable<Endpoint> InOrder()
    {
        var preferred = _preferred;
        return Endpoints.OrderBy(endpoint => endpoint == preferred ? -1 : endpoint.FailedAt);
    }

    /// <summary>Reserves a place for the copy of a call. Return it with <see cref="EndCopy"/>.</summary>
    public bool TryBeginCopy()
    {
        if (Interlocked.Increment(ref _copies) <= MaxCopies) return true;
        EndCopy();
        return false;
    }

    public void EndCopy() => Interlocked.Decrement(ref _copies);

    /// <summary>If <paramref name="needsLeader"/> is set, the answer can start a search for the leader.</summary>
    public void OnAnswered(Endpoint endpoint, bool needsLeader)
    {
        endpoint.FailedAt = 0;
        Outage = null;
        Volatile.Write(ref _answeredAt, Scheduler.Time.GetTimestamp());
        _lastUsed = endpoint;
        _preferred = _leaders?.Leader ?? endpoint;
        if (needsLeader && Endpoints.Count > 1) _leaders?.OnAnswered(endpoint);
        OnClusterAnswered(endpoint, needsLeader);
    }

    public void Dispose() => _endpoints.Dispose();

    private async Task<T> RunAsync<T>(Failover failover, Func<Endpoint, Task<T>> attempt, CancellationToken cancellationToken)
    {
        var stay = Home.Stay;
        try
        {
            while (true)
            {
                // A write that may have taken effect in one cluster is not repeated in the next.
                if (failover.Unanswered is null) stay = Home.Stay;
                else if (stay.HasEnded) throw failover.Unanswered;
                _endpoints.Follow();
                switch (failover.Next())
                {
                    case Step.Send(var endpoint):
                        try
                        {
                            return await attempt(endpoint).AnyContext();
                        }
                        catch (CallFailedException failure)
                        {
                            failover.OnFailed(endpoint, failure);
                        }

                        break;
                    case Step.Probe(var endpoint, var timeout):
                        await ProbeAsync(failover, endpoint, timeout, cancellationToken).AnyContext();
                        break;
                    case Step.Pause(var time):
                        Outage = failover.Outage ?? Outage;
                        Home.OnOutage();
                        await Task.Delay(time, Scheduler.Time, cancellationToken).AnyContext();
                        break;
                    case Step.GiveUp(var failure):
                        if (failure.Failure == CallFailure.NoQuorum) Outage = failure;
                        throw failure;
                }
            }
        }
        catch (ObjectDisposedException) when (failover.Unanswered is { } unanswered)
        {
            throw unanswered;
        }
    }

    private async Task<T> AttemptAsync<T>(
        Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, CancellationToken cancellationToken)
    {
        _lastUsed = endpoint;
        try
        {
            await AdmitAsync(endpoint, rules, cancellationToken).AnyContext();
            var answer = await (rules.Supervision == Supervision.None
                ? endpoint.CallWithLoginAsync(start, rules.Deadline, cancellationToken)
                : new SupervisedAttempt<T>(this, endpoint, start, rules).RunAsync(cancellationToken)).AnyContext();
            if (Home.IsStranger(AnswerHeaders.FindClusterId(answer, rules))) throw AnswerHeaders.FromStranger(endpoint, rules);
            OnAnswered(endpoint, rules.NeedsLeader);
            return answer;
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

    private async Task ProbeAsync(Failover failover, Endpoint endpoint, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var generation = endpoint.Link.Generation;
        try
        {
            var status = await endpoint.ReadStatusAsync(timeout, cancellationToken: cancellationToken).AnyContext();
            failover.OnProbed(endpoint, endpoint.Health.OnStatus(status) ? ProbeResult.Ready : ProbeResult.Leaderless, failure: null);
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.NotSent or CallFailure.AnswerLost)
        {
            Demote(endpoint);

            // Near the end of a request, a probe has too little time to judge a connection.
            if (timeout >= s_probeTimeout) endpoint.Link.Replace(generation);
            var isLate = e.Status?.StatusCode == StatusCode.DeadlineExceeded;
            failover.OnProbed(endpoint, isLate ? ProbeResult.TimedOut : ProbeResult.Unreachable, e);
        }
        catch (CallFailedException e) when (e.Status?.Detail == EtcdErrors.OtherCluster)
        {
            Demote(endpoint);
            endpoint.Link.Replace(generation);
            failover.OnProbed(endpoint, ProbeResult.Unreachable, e);
        }
        catch (CallFailedException e)
        {
            // The node responds. The call itself will report a refusal.
            failover.OnProbed(endpoint, e.Failure == CallFailure.NotTaken ? ProbeResult.Leaderless : ProbeResult.Ready, failure: null);
        }
        catch (OperationCanceledException)
        {
            Demote(endpoint);
            throw;
        }
    }

    private void OnStreamWorks(Endpoint endpoint, Failover failover)
    {
        failover.OnProgress();
        Outage = null;
        if (_preferred is null) OnAnswered(endpoint, needsLeader: false);
    }

    /// <summary>Moves an endpoint that failed to the end of the order.</summary>
    private void Demote(Endpoint endpoint)
    {
        endpoint.FailedAt = Scheduler.Time.GetTimestamp();
        _leaders?.OnFailed(endpoint);
        if (_preferred == endpoint) _preferred = null;
    }
}
