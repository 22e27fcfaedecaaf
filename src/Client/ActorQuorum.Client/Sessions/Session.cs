using ActorQuorum.Client.Calls;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// The state that all calls and streams of a client share: the endpoints of its cluster, and which of them to try first. It prefers the
/// leader or the endpoint that responded last, and moves failed endpoints to the end. Its <see cref="Runner"/> sends the calls, and
/// <see cref="Home"/> keeps the client pinned to one cluster.
/// </summary>
internal sealed class Session : IEndpointOrder, IDisposable
{
    /// <summary>Limits the hedged copies of slow calls in flight, so that hedging adds little load to an overloaded cluster.</summary>
    private const int MaxHedgedCalls = 64;

    public static readonly TimeSpan UsualProbeTimeout = TimeSpan.FromSeconds(1);

    // Allows for the time that the server takes to hash the password.
    private static readonly TimeSpan s_probeTimeoutWithLogin = TimeSpan.FromSeconds(3);

    private readonly LeaderSearch? _leaderSearch;

    /// <summary>Probes which cluster each endpoint belongs to.</summary>
    private readonly ClusterProbe _survey;
    private readonly SessionEndpoints _endpoints;
    private volatile Endpoint? _preferred;
    private volatile Endpoint? _lastUsed;
    private long _lastResponseAt;
    private int _hedgedCalls;

    /// <summary>Creates a session without connecting.</summary>
    /// <param name="endpoints">The endpoints, in their initial order of preference.</param>
    /// <param name="prefersLeader">Whether requests go to the leader first, once it is found.</param>
    /// <param name="home">The choice of cluster to share with other sessions, or null.</param>
    /// <param name="source">Supplies changed endpoints at run time, or null if they never change.</param>
    public Session(IReadOnlyList<Endpoint> endpoints, bool prefersLeader = false, HomeCluster? home = null, EndpointSource? source = null)
    {
        Home = home ?? new();
        Runner = new(this);
        Rollbacks = new(this);
        _survey = new(this, Home);
        _leaderSearch = prefersLeader ? new(this) : null;
        _endpoints = new(endpoints, source, _survey, Home);
    }

    public IReadOnlyList<Endpoint> Endpoints => _endpoints.All;

    public CallRunner Runner { get; }

    public HomeCluster Home { get; }

    public RollbackDetector Rollbacks { get; }

    /// <summary>The endpoint that got the last request, or the first endpoint if there was none.</summary>
    public Endpoint Current
    {
        get => _lastUsed ?? Endpoints[0];
        set => _lastUsed = value;
    }

    /// <summary>The endpoint of the leader, if the session prefers the leader and has found it.</summary>
    public Endpoint? Leader => _leaderSearch?.Leader;

    /// <summary>Whether no endpoint is known to work, because none has responded yet or the preferred one has failed.</summary>
    public bool IsSearching => _preferred is null;

    /// <summary>The endpoint for the next request, if there was a response so recently that no probe is needed. Otherwise null.</summary>
    public Endpoint? Responsive => HasRecentResponse && _preferred is { IsRetired: false } preferred ? preferred : null;

    /// <summary>Why all endpoints failed for a request or stream, or null if one has responded since.</summary>
    public CallFailedException? Outage { get; set; }

    /// <summary>Whether a call tries each endpoint only once, and skips the check of which cluster it belongs to.</summary>
    public bool TriesOnce { get; init; }

    public QuorumClientState State
    {
        get
        {
            var lastResponseAt = Volatile.Read(ref _lastResponseAt);
            if (Outage is not null || Endpoints.All(endpoint => endpoint.Health.HasFailedSince(lastResponseAt)))
                return QuorumClientState.CutOff;
            return IsSearching ? QuorumClientState.Searching : QuorumClientState.Connected;
        }
    }

    int IEndpointOrder.Count => Endpoints.Count;

    TimeSpan IEndpointOrder.ProbeTimeout => Endpoints[0].Login is null ? UsualProbeTimeout : s_probeTimeoutWithLogin;

    public bool HasRecentResponse => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _lastResponseAt)) < UsualProbeTimeout;

    /// <summary>
    /// Verifies that an endpoint belongs to the client's cluster before it gets a call, and first chooses that cluster if necessary.
    /// </summary>
    /// <exception cref="CallFailedException">The endpoint must not get the call.</exception>
    public Task AdmitAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        if (endpoint.IsRetired) throw endpoint.CreateException(CallFailure.NotSent, "the address is no longer in the settings");
        return _survey.NeedsProbeBeforeCall && !TriesOnce ? _survey.AdmitAsync(endpoint, rules, cancellationToken) : Task.CompletedTask;
    }

    /// <summary>Records a response from the client's cluster, to a call or on a stream.</summary>
    public void OnClusterResponse()
    {
        _survey.OnResponse();
        _endpoints.Refresh();
    }

    /// <summary>
    /// Returns the endpoints in the order in which to try them: the preferred one first, and the most recently failed one last.
    /// </summary>
    public IEnumerable<Endpoint> InOrder()
    {
        var preferred = _preferred;
        return Endpoints.OrderBy(endpoint => endpoint == preferred ? -1 : endpoint.FailedAt);
    }

    /// <summary>Reserves a slot for a hedged copy of a call. Release it with <see cref="EndHedge"/>.</summary>
    public bool TryBeginHedge()
    {
        if (Interlocked.Increment(ref _hedgedCalls) <= MaxHedgedCalls) return true;
        EndHedge();
        return false;
    }

    public void EndHedge() => Interlocked.Decrement(ref _hedgedCalls);

    /// <summary>Records a successful call. If <paramref name="needsLeader"/> is set, this can start a search for the leader.</summary>
    public void OnResponse(Endpoint endpoint, bool needsLeader)
    {
        endpoint.FailedAt = 0;
        Outage = null;
        Volatile.Write(ref _lastResponseAt, Scheduler.Time.GetTimestamp());
        _lastUsed = endpoint;
        _preferred = Leader ?? endpoint;
        if (needsLeader && Endpoints.Count > 1) _leaderSearch?.OnResponse(endpoint);
        OnClusterResponse();
    }

    public void RefreshEndpoints() => _endpoints.Refresh();

    public void Dispose() => _endpoints.Dispose();

    /// <summary>Moves an endpoint that failed to the end of the order.</summary>
    public void Demote(Endpoint endpoint)
    {
        endpoint.FailedAt = Scheduler.Time.GetTimestamp();
        _leaderSearch?.OnFailed(endpoint);
        if (_preferred == endpoint) _preferred = null;
    }
}
