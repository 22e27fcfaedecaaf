using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Probes all endpoints of a session to learn which cluster each belongs to, so that <see cref="HomeCluster"/> can pin the client to one
/// cluster (its home cluster) and notice when a successor, such as a restore from backup, has replaced it. One such pass over all endpoints
/// is a <i>survey</i>. It runs before the first call, after a node of another (foreign) cluster has responded, and periodically while the
/// session is in use.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Request the member list from every endpoint, and group the responses by cluster.</item>
/// <item>If the client may choose anew, check whether its cluster still has a quorum.</item>
/// <item>Pass the results to <see cref="HomeCluster"/>, and switch if it says so.</item>
/// </list>
/// </remarks>
internal sealed class ClusterProbe(Session session, HomeCluster home)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a new client waits for its other addresses, which may lead to a replacement, once most have one cluster.</summary>
    private static readonly TimeSpan s_timeoutAfterMajority = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_timeoutForStreams = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan s_periodWithForeignCluster = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_periodInDoubt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private volatile Task _running = Task.CompletedTask;
    private MonotonicTimestamp _endedAt = MonotonicTimestamp.Now;

    /// <summary>
    /// When the member list was last denied, as some servers and proxies do before a login. Calls then proceed unchecked for a while.
    /// </summary>
    private MonotonicTimestamp _rejectedAt;

    private volatile string _seenClustersText = "";
    private volatile bool _isHomeEverywhere;

    /// <summary>
    /// Whether a call must first wait for <see cref="AdmitAsync"/>. That is necessary in two cases. Either no cluster is chosen yet, or the
    /// server is etcd (bootstrap ID 0) at a single endpoint that has not responded recently. Such a server ignores the expected cluster ID
    /// in a request, so only a probe would reveal that it was replaced.
    /// </summary>
    public bool NeedsProbeBeforeCall =>
        (home.Current is not { } cluster
            || (cluster.Fingerprint.BootstrapId == 0 && session.Endpoints.Count == 1 && session.Responsive is null))
        && !_rejectedAt.IsWithin(s_periodInDoubt);

    /// <summary>Makes an endpoint expect the home cluster, and report foreign nodes to this object.</summary>
    public Endpoint Attach(Endpoint endpoint)
    {
        endpoint.Home = home;
        endpoint.OnForeignNode = OnForeignNode;
        return endpoint;
    }

    /// <summary>Checks that an endpoint serves the client's cluster, and first chooses that cluster if necessary.</summary>
    /// <exception cref="CallFailedException">The endpoint must not get the call.</exception>
    public async Task AdmitAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        if (rules.RetryMode == RetryMode.Stream) rules = rules with { Deadline = Deadline.After(s_timeoutForStreams) };
        if (await TryIdentifyClusterAsync(endpoint, rules, cancellationToken).AnyContext() is not { } identified) return;
        if (home.Current is null)
        {
            // Survey the other endpoints before choosing.
            var timeout = TimeSpan.FromTicks(Math.Min(s_timeout.Ticks, rules.Deadline.Remaining.Ticks / 3));
            await Start(identified, timeout).WaitAsync(cancellationToken).AnyContext();
        }

        if (home.Current?.Fingerprint.Matches(identified.Fingerprint) != true) throw endpoint.TranslateException(Endpoint.OtherCluster());
    }

    /// <summary>Called for each response from the home cluster. Starts the periodic survey if it is due.</summary>
    public void OnResponse()
    {
        if (home.Current is not { } cluster) return;

        // Survey more often if the cluster is new (it has no data yet, or has yet to raise its feature level after the first election), or
        // if it has not responded at every endpoint, because the others may lead to its replacement.
        var isNew = cluster.FeatureLevel > 0 && (cluster.IsBlank || !cluster.ReportsProgress);
        var isInDoubt = isNew || !_isHomeEverywhere;
        StartIfDue(isInDoubt ? s_periodInDoubt : s_period);
    }

    /// <summary>
    /// Called when a node of a foreign cluster has responded. Starts a survey if one is due, and returns the error message.
    /// </summary>
    public string OnForeignNode()
    {
        if (home.Current is not null) StartIfDue(s_periodWithForeignCluster);
        return home.Current is { IsBlank: false } cluster
            ? $"this node belongs to another cluster, and the client stays with cluster {cluster.Fingerprint}. "
                + "If that cluster is permanently gone, restart the client"
            : $"no cluster can be chosen from {_seenClustersText}: it must have the most endpoints, and a fork more than half of them. "
                + "List only the endpoints of the cluster that you mean";
    }

    public void OnEndpointsChanged()
    {
        if (home.Current is not null) StartIfDue(TimeSpan.Zero);
    }

    private static async Task<SeenCluster?> ProbeAsync(
        Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<MemberListResponse>> probe, TimeSpan timeout)
    {
        try
        {
            return SeenCluster.From(endpoint.Address, await endpoint.CallAsync(probe, timeout).AnyContext());
        }
        catch (Exception e) when (e is CallFailedException or ObjectDisposedException)
        {
            return null;
        }
    }

    private async Task<bool> IsHomeServingAsync(List<SeenCluster> seen, TimeSpan timeout)
    {
        var addresses = seen.Find(cluster => home.Current!.Fingerprint.Matches(cluster.Fingerprint))?.Addresses ?? [];
        var checks = session.Endpoints.Where(endpoint => addresses.Contains(endpoint.Address))
            .Select(endpoint => ProbeAsync(endpoint, Endpoint.StartQuorumProbe, timeout));
        return (await Task.WhenAll(checks).AnyContext()).Any(response => response is not null);
    }

    /// <summary>Returns the endpoint's cluster, or null if the endpoint denies the member list.</summary>
    private async Task<SeenCluster?> TryIdentifyClusterAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        try
        {
            var probe = new CallRules(RetryMode.Idempotent, rules.Deadline, Supervision.Hedges);
            var attempt = new SupervisedAttempt<MemberListResponse>(session, endpoint, Endpoint.StartClusterProbe, probe);
            return SeenCluster.From(endpoint.Address, await attempt.RunAsync(cancellationToken).AnyContext());
        }
        catch (CallFailedException e) when (e.Code != ErrorCode.OldToken && (e.IsRejection || e.LacksMethod))
        {
            _rejectedAt.SetToNow();
            return null;
        }
        catch (CallFailedException e) when (e.MayHaveEffect && rules.RetryMode is RetryMode.Deduplicated or RetryMode.AfterNoEffect)
        {
            // Only the probe was sent, so the caller's write has had no effect.
            throw new CallFailedException(CallFailure.NotSent, e.Message, e.InnerException) { Address = e.Address };
        }
    }

    private void StartIfDue(TimeSpan period)
    {
        if (_running.IsCompleted && _endedAt.Elapsed >= period) _ = Start(first: null, s_timeout);
    }

    /// <summary>
    /// Starts a survey, or joins the running one. <paramref name="first"/> is a response that has already arrived, or null.
    /// </summary>
    private Task Start(SeenCluster? first, TimeSpan timeout)
    {
        lock (_gate)
        {
            if (_running.IsCompleted) _running = Scheduler.Run(() => SurveyAsync(first, timeout));
            return _running;
        }
    }

    private async Task SurveyAsync(SeenCluster? first, TimeSpan timeout)
    {
        Activity.Current = null;
        var epoch = home.Epoch;
        var endpoints = session.Endpoints;
        var seen = await FindClustersAsync(endpoints, first, timeout).AnyContext();
        var isHomeServing = !home.MayChooseAnew || seen.TrueForAll(cluster => cluster.Fingerprint == home.Current!.Fingerprint)
            || await IsHomeServingAsync(seen, timeout).AnyContext();
        _endedAt.SetToNow();
        if (epoch.HasEnded) return;
        _seenClustersText = string.Join(" and ", seen);
        _isHomeEverywhere = seen is [var only] && only.Addresses.Length == endpoints.Count;
        if (home.OnProbed(seen, [.. endpoints.Select(endpoint => endpoint.Address)], isHomeServing) is { } successor)
            home.MoveTo(successor, epoch);
        home.Mismatch.Report();
    }

    private async Task<List<SeenCluster>> FindClustersAsync(IReadOnlyList<Endpoint> endpoints, SeenCluster? first, TimeSpan timeout)
    {
        List<SeenCluster> responses = first is null ? [] : [first];
        var pending = endpoints.Where(next => next.Address != first?.Addresses[0])
            .Select(next => ProbeAsync(next, Endpoint.StartClusterProbe, timeout)).ToList();
        Task<SeenCluster?>? timeIsUp = null;
        while (pending.Count > 0)
        {
            // A hung node must not delay the calls that wait for the choice of a cluster.
            var hasMajority = SeenCluster.Group(responses).Exists(cluster => 2 * cluster.Addresses.Length > endpoints.Count);
            if (hasMajority && home.Current is not { IsBlank: false }) timeIsUp ??= WaitAfterMajorityAsync();
            var completed = await Task.WhenAny(timeIsUp is null ? pending : [.. pending, timeIsUp]).AnyContext();
            if (!pending.Remove(completed)) break;
            if (await completed.AnyContext() is { } identified) responses.Add(identified);
        }

        return SeenCluster.Group(responses);

        static async Task<SeenCluster?> WaitAfterMajorityAsync()
        {
            await Task.Delay(s_timeoutAfterMajority, Scheduler.Time).AnyContext();
            return null;
        }
    }
}
