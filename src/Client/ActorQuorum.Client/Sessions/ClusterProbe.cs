using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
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
/// <item>Check whether each cluster that may have been replaced still has a quorum.</item>
/// <item>Pass the results to <see cref="HomeCluster"/>, and repeat quickly while it has a successor on trial.</item>
/// <item>Switch to the successor, unless the client would lose its login there.</item>
/// </list>
/// </remarks>
internal sealed class ClusterProbe(Session session, HomeCluster home)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_timeoutForStreams = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan s_loginTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_trialPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_periodWithForeignCluster = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_periodInDoubt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private volatile Task _running = Task.CompletedTask;
    private long _endedAt = Scheduler.Time.GetTimestamp();
    private long _rejectedAt;
    private volatile string _seenClustersText = "";

    /// <summary>Why the client could not switch to the successor, as a clause for an error message. Otherwise null.</summary>
    private volatile string? _loginProblem;

    /// <summary>
    /// Whether a call must first wait for <see cref="AdmitAsync"/>. That is necessary in two cases. Either no cluster is chosen yet, or the
    /// server is etcd (bootstrap ID 0) at a single endpoint that has not responded recently. Such a server ignores the expected cluster ID
    /// in a request, so only a probe would reveal that it was replaced.
    /// </summary>
    public bool NeedsProbeBeforeCall =>
        (home.Current is not { } cluster
            || (cluster.Fingerprint.BootstrapId == 0 && session.Endpoints.Count == 1 && session.Responsive is null))
        && !WasRecentlyRejected;

    /// <summary>
    /// Whether the member list was recently denied, as some servers and proxies do before a login. Calls then proceed unchecked.
    /// </summary>
    private bool WasRecentlyRejected => Volatile.Read(ref _rejectedAt) != 0 && Scheduler.Time.GetElapsedTime(_rejectedAt) < s_periodInDoubt;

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
            // Survey the other endpoints before choosing. Wait longer for them if this cluster has at most half as many members as there
            // are addresses, because a different cluster may then be behind most of them.
            var maxWait = 2 * identified.Members.Length > session.Endpoints.Count ? s_timeout / 2 : s_timeout;
            var timeout = TimeSpan.FromTicks(Math.Min(maxWait.Ticks, rules.Deadline.Remaining.Ticks / 3));
            await Start(identified, timeout).WaitAsync(cancellationToken).AnyContext();
        }

        if (home.Current?.Fingerprint.Matches(identified.Fingerprint) != true) throw endpoint.TranslateException(Endpoint.OtherCluster());
    }

    /// <summary>Called for each response from the home cluster. Starts the periodic survey if it is due.</summary>
    public void OnResponse()
    {
        if (home.Current is not { } cluster) return;

        // Survey more often if the cluster is new (it has no data yet, or has yet to raise its feature level after the first election), if
        // it is missing from the configured addresses, if those lead to another cluster, or if it has responded at no more than half of the
        // endpoints.
        var isNew = cluster.IsBlank || (cluster.Fingerprint.BootstrapId != 0 && !cluster.ReportsProgress);
        var isInDoubt = isNew || home.IsUnlisted || home.Mismatch.Warning is not null
            || !cluster.RespondsAtMajorityOf(session.Endpoints.Count);
        StartIfDue(isInDoubt ? s_periodInDoubt : s_period);
    }

    /// <summary>
    /// Called when a node of a foreign cluster has responded. Starts a survey if one is due, and returns the error message.
    /// </summary>
    public string OnForeignNode()
    {
        if (home.Current is not { } cluster)
            return $"the endpoints belong to different clusters ({_seenClustersText}). Remove the wrong ones, or stop their nodes";
        StartIfDue(cluster.Fingerprint.BootstrapId == 0 ? s_trialPause : s_periodWithForeignCluster);
        return $"this node belongs to another cluster{_loginProblem}, and the client stays with cluster {cluster.Fingerprint}. "
            + "If that cluster is permanently gone, restart the client";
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

    private async Task<bool> IsServingAsync(SeenCluster cluster, TimeSpan timeout)
    {
        var checks = session.Endpoints.Where(endpoint => cluster.Addresses.Contains(endpoint.Address))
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
        catch (CallFailedException e)
            when (e.Code != ErrorCode.OldToken && (e.Failure is CallFailure.Rejected or CallFailure.WrongEndpoint || e.LacksMethod))
        {
            Volatile.Write(ref _rejectedAt, Scheduler.Time.GetTimestamp());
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
        if (_running.IsCompleted && Scheduler.Time.GetElapsedTime(Volatile.Read(ref _endedAt)) >= period) _ = Start(first: null, s_timeout);
    }

    /// <summary>
    /// Starts a survey, or joins the running one. <paramref name="first"/> is a response that has already arrived, or null.
    /// </summary>
    private Task Start(SeenCluster? first, TimeSpan timeout)
    {
        lock (_gate)
        {
            if (_running.IsCompleted) _running = Scheduler.Run(() => RunAsync(first, timeout));
            return _running;
        }
    }

    private async Task RunAsync(SeenCluster? first, TimeSpan timeout)
    {
        Activity.Current = null;
        await SurveyAsync(first, timeout).AnyContext();
        while (home.IsTryingSuccessor)
        {
            await Task.Delay(s_trialPause, Scheduler.Time).AnyContext();

            // A new connection can reach another node behind the same address.
            foreach (var endpoint in session.Endpoints.Where(endpoint => !endpoint.Link.Channel.IsOpening))
                endpoint.Link.Channel.Reconnect();
            await SurveyAsync(first: null, timeout).AnyContext();
        }

        Volatile.Write(ref _endedAt, Scheduler.Time.GetTimestamp());
        home.Mismatch.Report();
    }

    private async Task SurveyAsync(SeenCluster? first, TimeSpan timeout)
    {
        var epoch = home.Epoch;
        var endpoints = session.Endpoints;
        var seen = await FindClustersAsync(endpoints, first, timeout).AnyContext();
        if (epoch.HasEnded) return;
        _seenClustersText = string.Join(" and ", seen);
        if (home.OnProbed(seen, [.. endpoints.Select(endpoint => endpoint.Address)]) is not { } successor) return;
        _loginProblem = home.HasLogin
            ? await TryLogInAsync(endpoints.First(endpoint => endpoint.Address == successor.Addresses[0]), successor.Fingerprint)
                .AnyContext()
            : null;
        if (_loginProblem is null) home.MoveTo(successor, epoch);
    }

    private async Task<List<SeenCluster>> FindClustersAsync(IReadOnlyList<Endpoint> endpoints, SeenCluster? first, TimeSpan timeout)
    {
        List<SeenCluster> responses = first is null ? [] : [first];
        var pending = endpoints.Where(next => next.Address != first?.Addresses[0])
            .Select(next => ProbeAsync(next, Endpoint.StartClusterProbe, timeout)).ToList();
        while (pending.Count > 0 && !IsChoiceClear(responses, endpoints.Count))
        {
            var completed = await Task.WhenAny(pending).AnyContext();
            pending.Remove(completed);
            if (await completed.AnyContext() is { } identified) responses.Add(identified);
        }

        // The loop may have ended early with a cluster of which only a minority has responded. That cluster may have lost its quorum and
        // been recovered at one of the remaining addresses, so wait for those too, unless it proves to have a quorum.
        var seen = SeenCluster.Group(responses);
        if (pending.Count > 0 && !seen[0].RespondsAtMajorityOf(seen[0].Members.Length))
        {
            var remaining = Task.WhenAll(pending);
            var isServing = IsServingAsync(seen[0], timeout);
            if (await Task.WhenAny(isServing, remaining).AnyContext() == remaining || !await isServing.AnyContext())
                seen = SeenCluster.Group([.. responses, .. (await remaining.AnyContext()).OfType<SeenCluster>()]);
        }

        return [.. await Task.WhenAll(seen.Select(CheckQuorumAsync)).AnyContext()];

        async Task<SeenCluster> CheckQuorumAsync(SeenCluster cluster)
        {
            var isHome = home.Current?.Fingerprint.Matches(cluster.Fingerprint) == true;

            // Check the quorum of the home cluster if any other cluster has responded, and that of another cluster if a later restore has
            // responded.
            var mayBeReplaced = isHome ? seen.Count > 1 : cluster.FindRecovery(seen) is not null;
            return mayBeReplaced ? cluster with { IsServing = await IsServingAsync(cluster, timeout).AnyContext() } : cluster;
        }
    }

    /// <summary>
    /// Whether the survey can end early, so that a hung node does not delay the waiting calls. One cluster must have responded at most of
    /// the addresses. In addition, either no home cluster is chosen yet, or the responses supply the home cluster's bootstrap ID (the part
    /// of its fingerprint that was still unknown).
    /// </summary>
    private bool IsChoiceClear(List<SeenCluster> responses, int addresses) =>
        SeenCluster.Group(responses) is [var largest, ..] && largest.RespondsAtMajorityOf(addresses)
        && (home.Current is not { Fingerprint: var mark }
            || (mark.BootstrapId == 0 && mark != largest.Fingerprint && mark.Matches(largest.Fingerprint)));

    /// <summary>
    /// Logs in to the successor. Returns null on success, and otherwise the reason as a clause for an error message. A cluster without
    /// authentication counts as a failure, because the client's own cluster required a login.
    /// </summary>
    private static async Task<string?> TryLogInAsync(Endpoint endpoint, ClusterFingerprint cluster)
    {
        try
        {
            var headers = new Metadata { { ClusterFingerprint.Header, cluster.ToString() } };
            var request = endpoint.Login?.ReadCredentials() ?? new();
            await endpoint.CallAsync(
                (target, options) => target.Calls.AsyncUnaryCall(EtcdMethods.Authenticate, null, options.WithHeaders(headers), request),
                s_loginTimeout).AnyContext();
            return null;
        }
        catch (Exception e) when (e is CallFailedException or ObjectDisposedException)
        {
            return e is CallFailedException { Status.StatusCode: StatusCode.FailedPrecondition }
                ? ", which needs no login"
                : ", where the login has failed";
        }
    }
}
