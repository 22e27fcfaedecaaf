using System.Diagnostics;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Probes all endpoints of a session to learn which cluster each belongs to, so that <see cref="HomeCluster"/> can pin the client to one
/// cluster (its home cluster) and notice when a successor, such as a restore from backup, has replaced it. A survey runs before the first
/// call, after a node of a foreign cluster has responded, and periodically while the session is in use.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Request the member list from every endpoint, and group the responses by cluster.</item>
/// <item>Check whether each cluster that may have been replaced still has a quorum.</item>
/// <item>Pass the results to <see cref="HomeCluster"/>, and repeat quickly while it has a successor on trial.</item>
/// <item>Switch to the successor, unless the client would lose its login there.</item>
/// </list>
/// </remarks>
internal sealed class ClusterSurvey(Session session, HomeCluster home)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_timeoutForStreams = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan s_loginTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_trialPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_periodWithStranger = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_periodInDoubt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private volatile Task _running = Task.CompletedTask;
    private long _endedAt = Scheduler.Time.GetTimestamp();
    private long _refusedAt;
    private volatile string _seen = "";

    /// <summary>Why the client could not switch to the successor, as a clause for an error message. Otherwise null.</summary>
    private volatile string? _obstacle;

    /// <summary>
    /// Whether a call must wait for <see cref="AdmitAsync"/>, because no cluster is chosen yet, or because nothing else would reveal a
    /// foreign node. The latter applies to a single idle endpoint with etcd or an older release (bootstrap ID 0), which ignores the
    /// expected cluster in a request.
    /// </summary>
    public bool MustAsk =>
        (home.Current is not { } cluster || (cluster.Mark.BootstrapId == 0 && session.Endpoints.Count == 1 && session.Responsive is null))
        && !WasRefused;

    /// <summary>
    /// Whether the member list was recently denied, as some servers and proxies do before a login. Calls then proceed unchecked.
    /// </summary>
    private bool WasRefused => Volatile.Read(ref _refusedAt) != 0 && Scheduler.Time.GetElapsedTime(_refusedAt) < s_periodInDoubt;

    /// <summary>Makes an endpoint expect the home cluster, and report foreign nodes to this survey.</summary>
    public Endpoint Attach(Endpoint endpoint)
    {
        endpoint.Home = home;
        endpoint.OnForeignNode = OnStranger;
        return endpoint;
    }

    /// <summary>Checks that an endpoint serves the client's cluster, and first chooses that cluster if necessary.</summary>
    /// <exception cref="CallFailedException">The endpoint must not get the call.</exception>
    public async Task AdmitAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        if (rules.RetryMode == RetryMode.Stream) rules = rules with { Deadline = Deadline.After(s_timeoutForStreams) };
        if (await TryAskAsync(endpoint, rules, cancellationToken).AnyContext() is not { } answer) return;
        if (home.Current is null)
        {
            // If the cluster has too few members to account for most of the addresses, another cluster may be behind the rest, so wait
            // longer for them.
            var patience = 2 * answer.Members.Length > session.Endpoints.Count ? s_timeout / 2 : s_timeout;
            var timeout = TimeSpan.FromTicks(Math.Min(patience.Ticks, rules.Deadline.Remaining.Ticks / 3));
            await Start(answer, timeout).WaitAsync(cancellationToken).AnyContext();
        }

        if (home.Current?.Mark.Matches(answer.Mark) != true) throw endpoint.TranslateException(Endpoint.OtherCluster());
    }

    /// <summary>Called for each response from the home cluster. Starts the periodic survey if it is due.</summary>
    public void OnAnswered()
    {
        if (home.Current is not { } cluster) return;

        // A new cluster raises its feature level (the features that all members support) after its first election, so check it again soon.
        var isNew = cluster.IsBlank || (cluster.Mark.BootstrapId != 0 && !cluster.ReportsProgress);
        var isInDoubt = isNew || home.IsUnlisted || home.Mismatch.Warning is not null || !cluster.HasMostOf(session.Endpoints.Count);
        StartAfter(isInDoubt ? s_periodInDoubt : s_period);
    }

    /// <summary>
    /// Called when a node of a foreign cluster has responded. Starts a survey if one is due, and returns the error message.
    /// </summary>
    public string OnStranger()
    {
        if (home.Current is not { } cluster)
            return $"the endpoints belong to different clusters ({_seen}). Remove the wrong ones, or stop their nodes";
        StartAfter(cluster.Mark.BootstrapId == 0 ? s_trialPause : s_periodWithStranger);
        return $"this node belongs to another cluster{_obstacle}, and the client stays with cluster {cluster.Mark}. "
            + "If that cluster is permanently gone, restart the client";
    }

    public void OnEndpointsChanged()
    {
        if (home.Current is not null) StartAfter(TimeSpan.Zero);
    }

    private static async Task<SeenCluster?> AskAsync(
        Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<MemberListResponse>> question, TimeSpan timeout)
    {
        try
        {
            return SeenCluster.From(endpoint.Address, await endpoint.CallAsync(question, timeout).AnyContext());
        }
        catch (Exception e) when (e is CallFailedException or ObjectDisposedException)
        {
            return null;
        }
    }

    private async Task<bool> IsServingAsync(SeenCluster cluster, TimeSpan timeout)
    {
        var checks = session.Endpoints.Where(endpoint => cluster.Addresses.Contains(endpoint.Address))
            .Select(endpoint => AskAsync(endpoint, Endpoint.StartQuorumProbe, timeout));
        return (await Task.WhenAll(checks).AnyContext()).Any(response => response is not null);
    }

    /// <summary>Returns the endpoint's cluster, or null if the endpoint denies the member list.</summary>
    private async Task<SeenCluster?> TryAskAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        try
        {
            var question = new CallRules(RetryMode.Idempotent, rules.Deadline, Supervision.Hedges);
            var attempt = new SupervisedAttempt<MemberListResponse>(session, endpoint, Endpoint.StartClusterProbe, question);
            return SeenCluster.From(endpoint.Address, await attempt.RunAsync(cancellationToken).AnyContext());
        }
        catch (CallFailedException e)
            when (e.Code != ErrorCode.OldToken && (e.Failure is CallFailure.Rejected or CallFailure.WrongEndpoint || e.LacksMethod))
        {
            Volatile.Write(ref _refusedAt, Scheduler.Time.GetTimestamp());
            return null;
        }
        catch (CallFailedException e) when (e.MayHaveEffect && rules.RetryMode is RetryMode.Deduplicated or RetryMode.AfterNoEffect)
        {
            // Only the probe was sent, so the caller's write has had no effect.
            throw new CallFailedException(CallFailure.NotSent, e.Message, e.InnerException) { Address = e.Address };
        }
    }

    private void StartAfter(TimeSpan period)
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
        var stay = home.Stay;
        var endpoints = session.Endpoints;
        var seen = await FindClustersAsync(endpoints, first, timeout).AnyContext();
        if (stay.HasEnded) return;
        _seen = string.Join(" and ", seen);
        if (home.OnSurveyed(seen, [.. endpoints.Select(endpoint => endpoint.Address)]) is not { } successor) return;
        _obstacle = home.HasLogin
            ? await TryLogInAsync(endpoints.First(endpoint => endpoint.Address == successor.Addresses[0]), successor.Mark).AnyContext()
            : null;
        if (_obstacle is null) home.MoveTo(successor, stay);
    }

    private async Task<List<SeenCluster>> FindClustersAsync(IReadOnlyList<Endpoint> endpoints, SeenCluster? first, TimeSpan timeout)
    {
        List<SeenCluster> answers = first is null ? [] : [first];
        var open = endpoints.Where(next => next.Address != first?.Addresses[0])
            .Select(next => AskAsync(next, Endpoint.StartClusterProbe, timeout)).ToList();
        while (open.Count > 0 && !IsChoiceClear(answers, endpoints.Count))
        {
            var asked = await Task.WhenAny(open).AnyContext();
            open.Remove(asked);
            if (await asked.AnyContext() is { } answer) answers.Add(answer);
        }

        // The nodes at most of the addresses may be a minority of their cluster, with its recovered successor at another address. Wait for
        // the remaining responses unless they prove to have a quorum.
        var seen = SeenCluster.Group(answers);
        if (open.Count > 0 && !seen[0].HasMostOf(seen[0].Members.Length))
        {
            var remaining = Task.WhenAll(open);
            var isServing = IsServingAsync(seen[0], timeout);
            if (await Task.WhenAny(isServing, remaining).AnyContext() == remaining || !await isServing.AnyContext())
                seen = SeenCluster.Group([.. answers, .. (await remaining.AnyContext()).OfType<SeenCluster>()]);
        }

        return [.. await Task.WhenAll(seen.Select(CheckQuorumAsync)).AnyContext()];

        async Task<SeenCluster> CheckQuorumAsync(SeenCluster cluster)
        {
            var isHome = home.Current?.Mark.Matches(cluster.Mark) == true;
            var mayBeReplaced = isHome ? seen.Count > 1 : cluster.FindRecovery(seen) is not null;
            return mayBeReplaced ? cluster with { IsServing = await IsServingAsync(cluster, timeout).AnyContext() } : cluster;
        }
    }

    /// <summary>
    /// Whether the survey can end early, so that a hung node does not delay the waiting calls. One cluster must have most of the addresses,
    /// and the survey must be making the first choice or learning the home cluster's missing bootstrap ID.
    /// </summary>
    private bool IsChoiceClear(List<SeenCluster> answers, int addresses) =>
        SeenCluster.Group(answers) is [var largest, ..] && largest.HasMostOf(addresses)
        && (home.Current is not { Mark: var mark } || (mark.BootstrapId == 0 && mark != largest.Mark && mark.Matches(largest.Mark)));

    /// <summary>Returns why the client cannot log in to the successor, as a clause for an error message, or null if it can.</summary>
    private static async Task<string?> TryLogInAsync(Endpoint endpoint, ClusterFingerprint cluster)
    {
        try
        {
            var headers = new Metadata { { ClusterFingerprint.Header, cluster.ToString() } };
            var request = endpoint.Login?.ReadCredentials() ?? new();
            await endpoint.CallAsync(
                (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Authenticate, null, options.WithHeaders(headers), request),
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
