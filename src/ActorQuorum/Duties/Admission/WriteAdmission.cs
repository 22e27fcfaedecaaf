using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Duties.Admission;

/// <summary>
/// Backpressure for writes: the leader throttles commands before they enter the log while the maintenance of the key index (flushes and
/// merges of its LSM tree) falls behind.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Each member derives rate limits from its own <see cref="Backlog"/>. A follower with a backlog reports them to the leader on every
/// tick.</item>
/// <item>The leader applies the lowest limits among itself and the fastest followers that form a quorum with it, so a slow minority does
/// not slow the cluster.</item>
/// <item>Each command is classified (see <see cref="WriteClass"/>) and passes the rate limiter of its class, so that locks, deletes and
/// lease expiries never wait behind other writes.</item>
/// </list>
/// See docs/internals/storage.md, "Write backpressure".
/// </remarks>
internal sealed class WriteAdmission : IDuty
{
    private const long MinLockRateBytes = 64 << 10;

    /// <summary>The fixed cost of a lock command, which is added to its length.</summary>
    private const int LockBytes = 250;

    private const string Remedy = "Raise storage.maintenance-rate or storage.index-memory, use a faster disk, or reduce the write load.";

    /// <summary>A backlog is reported to the operator only after this long, because shorter ones are normal under load.</summary>
    private static readonly TimeSpan s_settleTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_maxWritePause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxDeletePause = TimeSpan.FromSeconds(0.5);

    private static readonly Hold s_wait = new(
        QuorumError.Overloaded,
        "overloaded: background maintenance of the key index is behind, so the leader is throttling writes; "
        + "retry later, and see `aq doctor`",
        CanWait: true);

    private static readonly Hold s_refusal = s_wait with { CanWait = false };

    private static readonly Hold s_stuck = new(
        QuorumError.NoSpace,
        "a disk has no free space to record earlier deletes; free some space on it, and see `aq doctor`", CanWait: false);

    private readonly DutyContext _context;
    private readonly Replica _node;
    private readonly PaceLane _writes;
    private readonly PaceLane _locks;
    private readonly PaceLane _deletes;
    private readonly PaceLane _expiries;
    private readonly Dictionary<MemberId, (WritePace Pace, TimeSpan At)> _reports = [];
    private WritePace _others = WritePace.Unlimited;
    private WritePace _reported = WritePace.Unlimited;
    private (PublishedState? State, Backlog Backlog) _own;
    private TimeSpan? _behindSince;
    private TimeSpan _lastBehindAt;
    private long _expiryBytes;

    public WriteAdmission(DutyContext context)
    {
        _context = context;
        _node = context.Node;
        var burst = 2 * _node.Options.Election.Heartbeat;
        var maxWaiting = Math.Max(1, _node.Options.Limits.PendingRequests / 4);
        _writes = new(burst, maxWaiting, s_maxWritePause);
        _locks = new(burst, maxWaiting, s_maxDeletePause);
        _deletes = new(burst, maxWaiting, s_maxDeletePause);
        _expiries = new(burst, maxWaiting, s_maxDeletePause);
    }

    /// <summary>Whether the leader may expire more leases now.</summary>
    public bool AllowsExpiry => Pace.DeleteBytes == long.MaxValue || _expiries.IsFree(_context.Now);

    /// <summary>
    /// The size above which a delete is recorded as one range tombstone instead of a tombstone for each key, so that it needs almost no
    /// space.
    /// </summary>
    private long RemovalBytes => _node.Store.Values?.Options.RemovalBytes ?? long.MaxValue;

    private Backlog Own
    {
        get
        {
            if (!ReferenceEquals(_own.State, _context.State)) _own = (_context.State, Backlog.Of(_node));
            return _own.Backlog;
        }
    }

    private WritePace Pace => ReferenceEquals(_others, WritePace.Unlimited) ? Own.Pace : Own.Pace.Limit(_others);

    public void Tick()
    {
        // Recompute the backlog, because it also depends on free disk space, which changes independently of the published state.
        _own = default;
        foreach (var lane in (ReadOnlySpan<PaceLane>)[_writes, _locks, _deletes]) lane.ForgetEnded(_context.Now);
        if (_reports.Count > 0 || _others != WritePace.Unlimited) FindPaceOfOthers();
        Report(Own.Pace);
        Show(Own);
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, WritePace pace)) return;
        _reports[from] = (pace, _context.Now);
        FindPaceOfOthers();
    }

    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command || !_context.IsLeading) return null;
        var pace = Pace;
        if (pace == WritePace.Unlimited || !Command.TryDecode(request.Payload, out var kind, out var message)) return null;
        var turn = _writes.FindTurn(request) ?? _locks.FindTurn(request) ?? _deletes.FindTurn(request);
        if (turn is not null) return turn > _context.Now ? s_wait : null;

        var index = _context.State.View.Keys;
        switch (WriteClasses.Classify(kind, message, index.Leases))
        {
            case WriteClass.Write when pace.WriteBytes < long.MaxValue:
                // A batch of puts that must wait is split, and each put is then scheduled separately.
                if (request is { ReplyTo: BatchReply, MayBeApplied: false } && !_writes.IsFree(_context.Now)) return s_wait;
                return Enter(_writes, request, request.GrowthBytes ?? CommandGrowth.GetMaxBytes(request.Payload), pace.WriteBytes);
            case WriteClass.Lock when pace.WriteBytes < long.MaxValue:
                return Enter(_locks, request, LockBytes + message.Length, Math.Max(MinLockRateBytes, pace.WriteBytes));
            case WriteClass.Delete when pace.DeleteBytes < long.MaxValue:
                return AdmitDelete(request, WriteClasses.EstimateDelete(kind, message, index), pace.DeleteBytes);
            default:
                return null;
        }
    }

    /// <summary>
    /// Adds a lease's keys to the cost of the expiry command being built. Returns true if the command is full, because each further lease
    /// could add a layer to the index.
    /// </summary>
    public bool AddToExpiry(long lease)
    {
        var index = _context.State.View.Keys;
        _expiryBytes += WriteClasses.EstimateKeys(index.Leases.Find(lease)?.KeyCount ?? 0, index);
        return _expiryBytes >= RemovalBytes;
    }

    /// <summary>Charges the finished expiry command to the rate limiter for expiries.</summary>
    public void EndExpiry()
    {
        var rate = Pace.DeleteBytes;
        if (rate < long.MaxValue) _expiries.Spend(Math.Min(_expiryBytes, RemovalBytes), Math.Max(1, rate), _context.Now);
        _expiryBytes = 0;
    }

    private Hold? AdmitDelete(Request request, DeleteCost cost, long bytesPerSecond)
    {
        var isLarge = !cost.IsOneKey && cost.Bytes >= RemovalBytes;
        var isRemoval = isLarge && _context.State.View.Level >= FeatureLevel.BoundedSteps;
        if (bytesPerSecond == 0 && !isRemoval) return s_stuck;
        return Enter(_deletes, request, isLarge ? RemovalBytes : cost.Bytes, Math.Max(1, bytesPerSecond));
    }

    private Hold? Enter(PaceLane lane, Request request, long costBytes, long bytesPerSecond)
    {
        var turn = lane.TakeTurn(request, costBytes, bytesPerSecond, _context.Now);
        if (turn <= _context.Now) return null;
        _node.Tally.SlowedWrites++;
        return turn is null ? s_refusal : s_wait;
    }

    /// <summary>
    /// Computes the limits of the fastest connected followers that form a quorum with the leader. A follower without a recent report is
    /// assumed to have no backlog.
    /// </summary>
    private void FindPaceOfOthers()
    {
        var lifetime = _node.Options.Election.Timeout;
        foreach (var (member, _) in _reports.Where(report => _context.Now - report.Value.At > lifetime).ToList()) _reports.Remove(member);
        var voters = _context.Membership.Members.Where(member => member.IsVoter).Select(member => member.Id).ToList();
        var paces = voters.Where(id => id != _node.Self && _node.GetSupportedLevel(id) is not null)
            .Select(id => _reports.TryGetValue(id, out var report) ? report.Pace : WritePace.Unlimited)
            .OrderByDescending(pace => (pace.WriteBytes, pace.DeleteBytes));
        var slowest = paces.Take(voters.Count / 2).Aggregate(WritePace.Unlimited, (all, pace) => all.Limit(pace));
        _others = slowest == WritePace.Unlimited ? WritePace.Unlimited : slowest;
    }

    private void Report(WritePace pace)
    {
        var leader = _context.Core.Leader;
        var hasNews = pace != WritePace.Unlimited || _reported != WritePace.Unlimited;
        if (!hasNews || leader.IsNone || leader == _node.Self) return;
        if (_node.GetSupportedLevel(leader) >= FeatureLevel.BoundedSteps && _node.Peers.Send(leader, pace)) _reported = pace;
    }

    /// <summary>
    /// Publishes the backlog and raises or clears its problem. A backlog comes and goes with each merge, so the problem is cleared only
    /// after a while without any.
    /// </summary>
    private void Show(Backlog backlog)
    {
        var now = _context.Now;
        _node.View.IndexBacklog = backlog.Size;
        var isShown = _node.View.Problems.Find(ProblemKind.IndexBacklog) is not null;
        if (backlog.Size == 0)
        {
            if (_behindSince is null || now - _lastBehindAt < 3 * s_settleTime) return;
            _behindSince = null;
            _node.View.Problems.Clear(ProblemKind.IndexBacklog);
            return;
        }

        _lastBehindAt = now;
        _behindSince ??= now;
        if (isShown || now - _behindSince < s_settleTime) return;
        var work = backlog.ExcessLayers > 0 ? "merges its index files" : "writes its recent changes to index files";
        var description = $"{_node.Name} {work} more slowly than clients write. "
            + "The leader throttles writes (backpressure) unless a majority of the members keeps up.";
        _node.View.Problems.Set(new(ProblemKind.IndexBacklog, description, Remedy));
    }
}
