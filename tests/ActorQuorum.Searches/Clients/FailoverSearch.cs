using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Clients;

/// <summary>No endpoint ever works. A call tries each once in a round, best first, and gives up neither early nor late.</summary>
internal sealed class FailoverSearch : TimeProvider, IEndpointOrder
{
    private readonly Random _random;
    private readonly IReadOnlyList<Endpoint> _endpoints;
    private readonly CallRules _rules;
    private readonly Failover _failover;
    private readonly List<CallFailedException> _failures = [];
    private CallFailedException? _doubt;
    private CallFailedException? _final;
    private Endpoint? _lastTried;
    private TimeSpan _now;
    private int _sends;
    private int _rounds;
    private bool _isDoubtLatest;

    private FailoverSearch(Random random, IReadOnlyList<Endpoint> endpoints)
    {
        _random = random;
        _endpoints = endpoints;
        _rules = new(random.Pick(Enum.GetValues<Repetition>()), new(0, TimeSpan.FromMilliseconds(random.Next(20, random.Pick(900, 6000)))));
        _rules = _rules with { SkipsProbes = random.OneIn(4), First = IsStream || random.OneIn(2) ? null : random.Pick(endpoints) };
        _failover = new(_rules, this, this);
    }

    public int Count => _endpoints.Count;

    public TimeSpan ProbeTimeout => TimeSpan.FromSeconds(1);

    public bool TriesOnce => false;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    private bool IsStream => _rules.Repetition == Repetition.Stream;

    private TimeSpan Left => _rules.Deadline.Timeout - _now;

    private bool MustEnd => _final is not null || (_doubt is not null && Left <= TimeSpan.Zero);

    private CallFailedException? Refusal => _failures.Find(failure => failure.Failure == CallFailure.WrongEndpoint);

    [SearchKind("failovers", seeds: 2)]
    public static void Run(ulong seed) => PlayedClient.Simulate(seed, async program =>
    {
        using var client = new PlayedClient(program.Random, addresses: 3, hasLogin: true);
        for (var call = 0; call < 2000; call++)
        {
            var search = new FailoverSearch(program.Random, [.. client.Session.Endpoints.Take(program.Random.Next(1, 4))]);
            while (search.RunRound()) search._rounds++;
        }
    });

    public IEnumerable<Endpoint> InOrder() => _endpoints;

    public override long GetTimestamp() => _now.Ticks;

    private bool RunRound()
    {
        var beganAt = _now;
        var earlierOutage = _failover.Outage;
        _failures.Clear();
        TryEachEndpoint();
        var step = _failover.Next();
        if (MustEnd) return CheckEnd(step);

        Assert.Equal(Refusal is not null, _failover.Outage == earlierOutage);
        var longestPause = TimeSpan.FromMilliseconds(Math.Min(250, 20 * Math.Pow(2, _rounds)));
        Assert.Equal(step is Step.Pause, IsWorthRepeating((step as Step.Pause)?.Time ?? longestPause, _now - beganAt));
        if (step is not Step.Pause(var pause)) return CheckEnd(step);

        // A busy process oversleeps.
        _now += pause + TimeSpan.FromMilliseconds(_random.OneIn(3) ? _random.Next(500) : 0);
        return IsStream || _doubt is not null || Left.TotalSeconds >= 0.1 || CheckEnd(_failover.Next());
    }

    /// <summary>A stream and a write in doubt use all their time. Other calls begin only a round that they can finish.</summary>
    private bool IsWorthRepeating(TimeSpan pause, TimeSpan lastRound)
    {
        if (IsStream) return Left >= TimeSpan.Zero;
        if (_doubt is not null) return Left > 2 * pause;
        if (Refusal is not null || _failures.Exists(failure => failure.IsLasting)) return false;

        var wasConnecting = _rounds == 0 && !_failures.Exists(failure => failure.Failure == CallFailure.NotTaken);
        return Left - pause - TimeSpan.FromSeconds(0.2) >= (wasConnecting ? 0 : 1.25) * lastRound;
    }

    private bool CheckEnd(Step step)
    {
        var error = Assert.IsType<Step.GiveUp>(step).Failure;
        if (_doubt is not null) Assert.Same(_doubt, _sends == 1 && _isDoubtLatest ? error : error.InnerException);
        else if ((_final ?? Refusal) is { } cause) Assert.Same(cause, error);
        else Assert.All(_endpoints, endpoint => Assert.Contains(endpoint.Address, error.Message, StringComparison.Ordinal));
        return false;
    }

    private void TryEachEndpoint()
    {
        var first = _rounds == 0 ? _rules.First : null;
        if (first is not null) Send(first);
        var probes = !_rules.SkipsProbes && (IsStream || Count > 1);
        var results = _endpoints.Where(next => next != first).OrderBy(next => IsStream && next == _lastTried)
            .ToLookup(next => probes ? Probe(next, isQuick: true) : ProbeResult.Leaderless);
        var slowResults = results[ProbeResult.TimedOut].Where(_ => !IsStream).ToLookup(next => Probe(next, isQuick: false));
        foreach (var endpoint in results[ProbeResult.Leaderless].Concat(slowResults[ProbeResult.Leaderless])) Send(endpoint);
    }

    private ProbeResult Probe(Endpoint endpoint, bool isQuick)
    {
        if (MustEnd) return ProbeResult.Unreachable;

        var probe = Assert.IsType<Step.Probe>(_failover.Next());
        var share = Math.Max(0, (IsStream ? _rules.Deadline.Timeout : Left).TotalSeconds) / (Count + 1);
        Assert.Same(endpoint, probe.Endpoint);
        Assert.Equal(isQuick ? Math.Min(1, share) : share, probe.Timeout.TotalSeconds, tolerance: 0.001);

        var result = _random.Pick(Enum.GetValues<ProbeResult>());
        var failure = new CallFailedException(CallFailure.NotSent, "no status") { Address = endpoint.Address };
        if (result == ProbeResult.TimedOut) _now += probe.Timeout;
        if (result == ProbeResult.Unreachable || (result == ProbeResult.TimedOut && !isQuick)) _isDoubtLatest = false;
        _failover.OnProbed(endpoint, result, failure);
        if (result == ProbeResult.Ready) Send(endpoint);
        return result;
    }

    private void Send(Endpoint endpoint)
    {
        if (MustEnd) return;

        Assert.Equal(new Step.Send(endpoint), _failover.Next());
        var kind = _random.OneIn(4)
            ? _random.Pick(CallFailure.AnswerLost, CallFailure.AnswerLost, CallFailure.WrongEndpoint)
            : _random.Pick(CallFailure.NotSent, CallFailure.NotTaken);
        var failure = new CallFailedException(kind, DrawText(kind)) { Address = endpoint.Address, IsLasting = _random.OneIn(20) };
        _now += TimeSpan.FromMilliseconds(_random.Next(_random.Pick(5, 400)));
        _sends++;
        _lastTried = endpoint;
        _isDoubtLatest = failure.MayHaveEffect && _rules.Repetition == Repetition.Numbered;
        if (_isDoubtLatest) _doubt = failure;
        if ((_rules.Repetition, kind) is (Repetition.AfterNoEffect, CallFailure.AnswerLost)) _final = failure;
        if (IsStream && kind == CallFailure.WrongEndpoint) _final = failure;
        _failures.Add(failure);
        _failover.OnFailed(endpoint, failure);
    }

    /// <summary>A new token fixes only the refusal of a call, and a new number only that of a numbered write.</summary>
    private string DrawText(CallFailure kind)
    {
        if (IsStream || kind == CallFailure.AnswerLost) return _random.Pick("failed", EtcdErrors.BadToken);
        return _rules.Repetition == Repetition.Numbered ? "failed" : _random.Pick("failed", EtcdErrors.SessionExpired);
    }
}
