using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>The result of asking an endpoint for its status before a call is sent to it.</summary>
internal enum ProbeResult
{
    Ready,
    Leaderless,

    /// <summary>The node may be busy or paused.</summary>
    TimedOut,
    Unreachable,
}

/// <summary>The next action that a <see cref="Failover"/> requests from the <see cref="CallRunner"/>.</summary>
internal abstract record FailoverStep
{
    public sealed record Send(Endpoint Endpoint) : FailoverStep;

    /// <summary>Request the endpoint's status first, because a paused node still accepts connections.</summary>
    public sealed record Probe(Endpoint Endpoint, TimeSpan Timeout) : FailoverStep;

    /// <summary>Wait, because every endpoint has failed.</summary>
    public sealed record Pause(TimeSpan Time) : FailoverStep;

    /// <summary>
    /// Give the write a sequence number in a new write session, because the old session has expired and no attempt has had an effect.
    /// </summary>
    public sealed record Renumber : FailoverStep;

    public sealed record GiveUp(CallFailedException Failure) : FailoverStep;
}

/// <summary>
/// The retry and failover policy of one call or stream: a state machine without I/O that decides which endpoint to try next, whether a
/// retry is safe, and which error to report. The <see cref="CallRunner"/> performs each <see cref="FailoverStep"/> and feeds back the
/// result.
/// </summary>
/// <remarks>
/// A round tries every endpoint, in up to three passes:
/// <list type="number">
/// <item>The endpoints that respond to a quick status probe.</item>
/// <item>Those whose probe timed out, with a longer probe.</item>
/// <item>Those that have no leader.</item>
/// </list>
/// A pause with jitter follows each round, until the deadline. Once a deduplicated write may have taken effect, it is retried until its
/// outcome is known or the deadline has passed.
/// </remarks>
/// <param name="rules">The kind of call, and its deadline.</param>
/// <param name="session">Supplies the order of the endpoints.</param>
/// <param name="clock">Measures the time since <see cref="Deadline.StartedAt"/>.</param>
internal sealed class Failover(CallRules rules, IEndpointOrder session, TimeProvider clock)
{
    /// <summary>The minimum time that must remain for another round.</summary>
    private static readonly TimeSpan s_minRoundTime = TimeSpan.FromMilliseconds(200);

    /// <summary>The time that a node without a leader needs to reject a write before the client's deadline.</summary>
    private static readonly TimeSpan s_rejectionTime = TimeSpan.FromSeconds(1);

    private Endpoint? _next = rules.First;
    private long _startedAt = rules.Deadline.StartedAt;
    private int _attempts;
    private Round? _round;
    private Round? _previousRound;
    private Backoff? _backoff;
    private Endpoint? _lastFailed;
    private CallFailedException? _lastFailure;
    private CallFailedException? _finalFailure;
    private bool _hasProgressed;
    private bool _needsNewSequenceNumber;
    private bool _isRetryingAfterLogin;

    private enum Pass
    {
        Quick,
        Slow,
        Leaderless,
    }

    /// <summary>For a deduplicated write, the failure of an attempt that may have taken effect. Null if there was none.</summary>
    public CallFailedException? InDoubtFailure { get; private set; }

    /// <summary>Why all endpoints failed in the last complete round.</summary>
    public CallFailedException? Outage { get; private set; }

    private bool IsStream => rules.RetryMode == RetryMode.Stream;

    private TimeSpan Elapsed => clock.GetElapsedTime(_startedAt);

    private TimeSpan Limit => rules.Deadline.Timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : rules.Deadline.Timeout;

    /// <summary>
    /// Whether to probe before sending. A unary call with a single endpoint has no alternative, but a stream always needs a probe because
    /// it has no deadline.
    /// </summary>
    private bool NeedsProbes => !rules.SkipsProbes && (IsStream || session.Count > 1);

    /// <summary>
    /// Whether a write has had no effect so far, and is so close to its deadline that another attempt could make its outcome unknown. With
    /// a short timeout, only the last quarter counts as close.
    /// </summary>
    private bool IsTooLateToAwaitLeader => rules.RetryMode is RetryMode.Deduplicated or RetryMode.AfterNoEffect && InDoubtFailure is null
        && Limit - Elapsed < s_rejectionTime && Limit - Elapsed < Limit / 4;

    public FailoverStep Next()
    {
        if (_finalFailure is not null) return new FailoverStep.GiveUp(_finalFailure);
        if (InDoubtFailure is not null && Elapsed >= Limit) return new FailoverStep.GiveUp(CreateFinalFailure());
        if (_needsNewSequenceNumber)
        {
            _needsNewSequenceNumber = false;
            return new FailoverStep.Renumber();
        }

        if (_next is { } chosen) return Send(chosen);

        // Between rounds, give up if too little time is left for another one. Streams are exempt, and so is a write that may have taken
        // effect, which keeps trying to learn its outcome.
        if (_round is null && _previousRound is not null && !IsStream && Elapsed + (s_minRoundTime / 2) > Limit && InDoubtFailure is null)
            return new FailoverStep.GiveUp(CreateFinalFailure());

        var round = _round ??= BeginRound();
        if (round.Waiting.Count == 0 && round.Pass == Pass.Quick) round.Begin(Pass.Slow, round.Slow);
        if (round.Waiting.Count == 0 && round.Pass == Pass.Slow) round.Begin(Pass.Leaderless, round.Leaderless);
        while (round.Pass == Pass.Leaderless && IsTooLateToAwaitLeader && round.Waiting.TryDequeue(out var skipped))
            Record(skipped.CreateException(CallFailure.NotAccepted, EtcdErrors.NoLeader));
        if (!round.Waiting.TryDequeue(out var endpoint)) return EndRound(round);
        return NeedsProbes && round.Pass != Pass.Leaderless
            ? new FailoverStep.Probe(endpoint, GetProbeTimeout(round.Pass))
            : Send(endpoint);
    }

    public void OnProbed(Endpoint endpoint, ProbeResult result, CallFailedException? failure)
    {
        // A node without a leader holds a request until it finds one, so it is tried last.
        if (result == ProbeResult.Ready) _next = endpoint;
        else if (result == ProbeResult.Leaderless) _round!.Leaderless.Enqueue(endpoint);
        else if (result == ProbeResult.TimedOut && _round!.Pass == Pass.Quick && !IsStream) _round.Slow.Enqueue(endpoint);
        else Record(failure!);
    }

    /// <summary>Reports that the stream's current attempt works, so that its next failure restarts the timeout.</summary>
    public void OnProgress() => _hasProgressed = true;

    public void OnFailed(Endpoint endpoint, CallFailedException failure)
    {
        if (_hasProgressed) Restart();
        if (CanRetrySameEndpoint(endpoint, failure))
        {
            _next = endpoint;
            return;
        }

        if (rules.RetryMode == RetryMode.Deduplicated) _finalFailure = FindFinalWriteFailure(failure);
        if (_finalFailure is not null) return;

        if (rules.RetryMode == RetryMode.Deduplicated && failure.MayHaveEffect) InDoubtFailure = failure;
        if (InDoubtFailure is null && !CanRetry(failure)) _finalFailure = failure;

        // The first attempt can be made before any round has begun. The first round then omits that endpoint.
        _round ??= new(session.InOrder().Where(other => other != endpoint), startedAfter: TimeSpan.Zero);
        _lastFailed = endpoint;
        Record(failure);
    }

    private bool CanRetry(CallFailedException failure) => failure.Failure switch
    {
        CallFailure.NotSent or CallFailure.NotAccepted or CallFailure.WrongEndpoint => true,
        CallFailure.Unavailable or CallFailure.ResponseLost => rules.RetryMode != RetryMode.AfterNoEffect,
        _ => false,
    };

    /// <summary>
    /// Whether the same node would accept the call after a new login, or with a sequence number from a new write session.
    /// </summary>
    private bool CanRetrySameEndpoint(Endpoint endpoint, CallFailedException failure)
    {
        var isRejection = !IsStream && failure.Failure != CallFailure.ResponseLost;
        _isRetryingAfterLogin = isRejection && !_isRetryingAfterLogin && endpoint.Login is not null
            && EtcdErrors.NeedsLogin(failure.Message);
        _needsNewSequenceNumber = isRejection && rules.RetryMode == RetryMode.Deduplicated && failure.Code == ErrorCode.SessionExpired
            && InDoubtFailure is null;
        return _isRetryingAfterLogin || _needsNewSequenceNumber;
    }

    private CallFailedException? FindFinalWriteFailure(CallFailedException failure) => failure switch
    {
        // The write session has expired, so the cluster no longer knows whether an earlier attempt took effect.
        { Code: ErrorCode.SessionExpired } => new(CallFailure.ResponseLost, failure.Message, failure) { Address = failure.Address },

        // The cluster is too old for this method, so the write had no effect. After an attempt that may have taken effect, trust only the
        // cluster's own NeedsUpgrade error, because a proxy without a route also appears to lack the method.
        { LacksMethod: true } when rules.IsNewMethod && (InDoubtFailure is null || failure.Code == ErrorCode.NeedsUpgrade) =>
            CallFailedException.UpgradeNeeded(),
        { IsFromStateMachine: true } or { Code: ErrorCode.TookEffect } => failure,
        _ => null,
    };

    private FailoverStep.Send Send(Endpoint endpoint)
    {
        _next = null;
        _attempts++;
        return new(endpoint);
    }

    private void Record(CallFailedException failure)
    {
        _lastFailure = failure;
        _round!.Failures.Add(failure);
    }

    private void Restart()
    {
        _hasProgressed = false;
        _startedAt = clock.GetTimestamp();
        _round = null;
        _backoff?.Reset();
    }

    /// <summary>
    /// Starts a round in the session's order of preference. Only unary calls update that order, so a stream itself moves the endpoint on
    /// which it last failed to the end.
    /// </summary>
    private Round BeginRound() =>
        new(IsStream ? session.InOrder().OrderBy(endpoint => endpoint == _lastFailed) : session.InOrder(), Elapsed);

    /// <summary>A probe gets only a fraction of the remaining time, so that a hung endpoint leaves time for the others.</summary>
    private TimeSpan GetProbeTimeout(Pass pass)
    {
        var left = IsStream ? Limit : TimeSpan.FromTicks(Math.Max((Limit - Elapsed).Ticks, TimeSpan.TicksPerMillisecond));
        var timePerEndpoint = left / (session.Count + 1);
        return pass == Pass.Slow || timePerEndpoint < session.ProbeTimeout ? timePerEndpoint : session.ProbeTimeout;
    }

    private FailoverStep EndRound(Round round)
    {
        var earlierOutage = Outage;
        if (!round.Failures.Exists(failure => failure.IsRejection)) Outage = CallFailedException.Combine(round.Failures);
        round.Earlier = _previousRound?.Failures;
        _previousRound = round;
        _round = null;

        var pause = (_backoff ??= Backoff.Quick()).Next();

        // A stream continues until its timeout, unless an endpoint has rejected it. A write with an unknown outcome continues while there
        // is time for the pause and an attempt. Any other call continues only if a retry could help and a whole round fits.
        var continues = IsStream ? round.Rejection is null && Elapsed <= Limit
            : InDoubtFailure is not null ? Elapsed + (2 * pause) < Limit
            : MayRetrySucceed(round, earlierOutage) && HasTimeForRound(round, pause, isFirst: earlierOutage is null);
        return continues ? new FailoverStep.Pause(pause) : new FailoverStep.GiveUp(CreateFinalFailure());
    }

    /// <summary>
    /// Whether another round could succeed. A TLS error is retried once, because a node that stops during the handshake looks like
    /// mismatched TLS settings.
    /// </summary>
    private bool MayRetrySucceed(Round round, CallFailedException? earlierOutage) =>
        !session.TriesOnce && round.Rejection is null && Outage!.IsTemporary
            && !(Outage.IsTlsError && earlierOutage is { IsTlsError: true });

    /// <summary>
    /// Whether another round fits before the deadline. A round that is cut short would hide the cause, and could leave the outcome of a
    /// write unknown.
    /// </summary>
    private bool HasTimeForRound(Round last, TimeSpan pause, bool isFirst)
    {
        // Expect the next round to take a little longer than the last. Ignore a first round in which no connection succeeded, because its
        // duration is mostly the client's own startup.
        var expected = isFirst && Outage!.IsUnreachable ? TimeSpan.Zero : 1.25 * (Elapsed - last.StartedAfter);
        return Elapsed + pause + expected + s_minRoundTime <= Limit;
    }

    private CallFailedException CreateFinalFailure()
    {
        if (InDoubtFailure is null)
            return _previousRound!.Rejection ?? CallFailedException.Combine(_previousRound.Failures, _previousRound.Earlier);
        if (_attempts == 1 && _lastFailure == InDoubtFailure) return InDoubtFailure;
        var reason = $"no response within {Deadline.Format(Limit)}, despite retries (last error: {_lastFailure!.Message})";
        return new(CallFailure.ResponseLost, reason, InDoubtFailure) { Address = InDoubtFailure.Address };
    }

    private sealed class Round(IEnumerable<Endpoint> endpoints, TimeSpan startedAfter)
    {
        /// <summary>The call's elapsed time when this round began.</summary>
        public TimeSpan StartedAfter => startedAfter;

        public Pass Pass { get; private set; }

        /// <summary>The endpoints that the current pass has yet to try.</summary>
        public Queue<Endpoint> Waiting { get; private set; } = new(endpoints);

        public Queue<Endpoint> Slow { get; } = [];

        public Queue<Endpoint> Leaderless { get; } = [];

        public List<CallFailedException> Failures { get; } = [];

        /// <summary>The failures of the previous round.</summary>
        public List<CallFailedException>? Earlier { get; set; }

        public CallFailedException? Rejection => Failures.Find(failure => failure.Failure == CallFailure.WrongEndpoint);

        public void Begin(Pass pass, Queue<Endpoint> endpoints)
        {
            Pass = pass;
            Waiting = endpoints;
        }
    }
}

/// <summary>The part of a <see cref="Session"/> that a <see cref="Failover"/> needs.</summary>
internal interface IEndpointOrder
{
    int Count { get; }

    TimeSpan ProbeTimeout { get; }

    /// <summary>Whether each endpoint is tried only once, even if there is time left.</summary>
    bool TriesOnce { get; }

    IEnumerable<Endpoint> InOrder();
}
