using ActorQuorum.Client.Calls;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// A client's connections to one cluster, and what it knows about them. It learns from the results of calls and streams
/// which endpoint to try first.
/// </summary>
internal sealed class Session : IEndpointOrder, IDisposable
{
    /// <summary>Limits the copies of slow calls that are under way, so that they add little to an overloaded cluster.</summary>
    private const int MaxCopies = 64;

    public static readonly TimeSpan UsualProbeTimeout = TimeSpan.FromSeconds(1);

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
        Runner = new(this);
        Rollbacks = new(this);
        _survey = new(this, Home);
        _leaders = prefersLeader ? new(this) : null;
        _endpoints = new(endpoints, source, _survey, Home);
    }

    public IReadOnlyList<Endpoint> Endpoints => _endpoints.All;

    public CallRunner Runner { get; }

    public HomeCluster Home { get; }

    public RollbackDetector Rollbacks { get; }

    /// <summary>The endpoint that has got the last request, or the first one.</summary>
    public Endpoint Current
    {
        get => _lastUsed ?? Endpoints[0];
        set => _lastUsed = value;
    }

    public bool IsSearching => _preferred is null;

    /// <summary>The endpoint for the next request, if one has answered so recently that it needs no probe.</summary>
    public Endpoint? Responsive => HasRecentAnswer && _preferred is { IsRetired: false } preferred ? preferred : null;

    /// <summary>Why all endpoints have failed a request or a stream, unless one has answered since.</summary>
    public CallFailedException? Outage { get; set; }

    public bool TriesOnce { get; init; }

    public QuorumClientState State
    {
        get
        {
            var answeredAt = Volatile.Read(ref _answeredAt);
            if (Outage is not null || Endpoints.All(endpoint => endpoint.Health.HasFailedSince(answeredAt)))
                return QuorumClientState.CutOff;
            return IsSearching ? QuorumClientState.Searching : QuorumClientState.Connected;
        }
    }

    int IEndpointOrder.Count => Endpoints.Count;

    TimeSpan IEndpointOrder.ProbeTimeout => Endpoints[0].Login is null ? UsualProbeTimeout : s_probeTimeoutWithLogin;

    public bool HasRecentAnswer => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _answeredAt)) < UsualProbeTimeout;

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
        if (hasQuorum) Home.OnServed();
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

    public void FollowSettings() => _endpoints.Follow();

    public void Dispose() => _endpoints.Dispose();

    /// <summary>Moves an endpoint that failed to the end of the order.</summary>
    public void Demote(Endpoint endpoint)
    {
        endpoint.FailedAt = Scheduler.Time.GetTimestamp();
        _leaders?.OnFailed(endpoint);
        if (_preferred == endpoint) _preferred = null;
    }
}
