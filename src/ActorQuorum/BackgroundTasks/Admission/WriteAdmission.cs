using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.BackgroundTasks.Admission;

/// <summary>
/// Backpressure for writes: the leader throttles commands before they enter the log while the maintenance of the key index (flushes and
/// merges of its LSM tree) falls behind.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Each member derives rate limits from its own <see cref="IndexMaintenanceBacklog"/>. A follower with a backlog reports them to the
/// leader on every tick.</item>
/// <item>The leader applies the lowest limits among itself and the fastest followers that form a quorum with it, so a slow minority does
/// not slow the cluster.</item>
/// <item>Each command is classified (see <see cref="WriteClass"/>) and passes the rate limiter of its class, so that locks, deletes and
/// lease expiries never wait behind other writes.</item>
/// </list>
/// See docs/internals/storage.md, "Write backpressure".
/// </remarks>
internal sealed class WriteAdmission(
    BackgroundTaskContext context, NodeOptions options, MemberHealthView health, WritableServiceStatus serviceStatus,
    DiskSpaceAccount? diskSpace, IPeers peers, long maxMemtableBytes, ProblemRegistry problems,
    NodeMetrics metrics) : IBackgroundTask, IAdmissionCheck
{
    private const long MinLockRateBytes = 64 << 10;

    /// <summary>The fixed cost of a lock command, which is added to its length.</summary>
    private const int LockOverheadBytes = 250;

    private const string Remedy = "Raise storage.maintenance-rate or storage.index-memory, use a faster disk, or reduce the write load.";

    /// <summary>A backlog is reported to the operator only after this long, because shorter ones are normal under load.</summary>
    private static readonly TimeSpan s_problemDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan s_maxWritePause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan s_maxDeletePause = TimeSpan.FromSeconds(0.5);

    /// <summary>
    /// The decision to delay a request. A <see cref="Hold"/> with <c>CanWait</c> makes the router retry the request until its deadline, and
    /// one without makes the request fail.
    /// </summary>
    private static readonly Hold s_wait = new(
        QuorumError.Overloaded,
        "overloaded: background maintenance of the key index is behind, so the leader is throttling writes; "
        + "retry later, and see `aq doctor`",
        CanWait: true);

    private static readonly Hold s_rejection = s_wait with { CanWait = false };

    private static readonly Hold s_noSpaceForDeletes = new(
        QuorumError.NoSpace,
        "a disk has no free space to record earlier deletes; free some space on it, and see `aq doctor`", CanWait: false);

    private readonly WriteRateLimiter _writes = CreateLimiter(options, s_maxWritePause);
    private readonly WriteRateLimiter _locks = CreateLimiter(options, s_maxDeletePause);
    private readonly WriteRateLimiter _deletes = CreateLimiter(options, s_maxDeletePause);
    private readonly WriteRateLimiter _expiries = CreateLimiter(options, s_maxDeletePause);
    private readonly Dictionary<MemberId, (WriteRateLimits RateLimits, TimeSpan At)> _reports = [];
    private WriteRateLimits _followerLimits = WriteRateLimits.Unlimited;
    private WriteRateLimits _lastReportedLimits = WriteRateLimits.Unlimited;
    private (PublishedState? State, IndexMaintenanceBacklog Backlog) _cachedBacklog;
    private TimeSpan? _behindSince;
    private TimeSpan _lastBehindAt;
    private bool _isBacklogReported;

    /// <summary>The estimated tombstone bytes of the lease expiry command that <c>LeaseManager</c> is building.</summary>
    private long _expiryBytes;

    /// <summary>Whether the leader may expire more leases now.</summary>
    public bool AllowsExpiry => RateLimits.DeleteBytes == long.MaxValue || _expiries.IsFree(context.Now);

    /// <summary>
    /// The size above which a delete is recorded as one range tombstone instead of a tombstone for each key, so that it needs almost no
    /// space.
    /// </summary>
    private long RangeTombstoneThresholdBytes => context.Replica.Values?.Options.RangeTombstoneThresholdBytes ?? long.MaxValue;

    private IndexMaintenanceBacklog OwnBacklog
    {
        get
        {
            if (!ReferenceEquals(_cachedBacklog.State, context.State))
                _cachedBacklog = (context.State, IndexMaintenanceBacklog.Of(context.Replica, diskSpace, options.Log, maxMemtableBytes));
            return _cachedBacklog.Backlog;
        }
    }

    private WriteRateLimits RateLimits =>
        ReferenceEquals(_followerLimits, WriteRateLimits.Unlimited) ? OwnBacklog.RateLimits : OwnBacklog.RateLimits.Min(_followerLimits);

    public void Tick()
    {
        // Recompute the backlog, because it also depends on free disk space, which changes independently of the published state.
        _cachedBacklog = default;
        foreach (var limiter in (ReadOnlySpan<WriteRateLimiter>)[_writes, _locks, _deletes]) limiter.RemoveExpired(context.Now);
        if (_reports.Count > 0 || _followerLimits != WriteRateLimits.Unlimited) UpdateFollowerLimits();
        ReportToLeader(OwnBacklog.RateLimits);
        UpdateBacklogProblem(OwnBacklog);
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, WriteRateLimits limits)) return;
        _reports[from] = (limits, context.Now);
        UpdateFollowerLimits();
    }

    /// <summary>Returns null to admit the request, or the decision to delay or reject it.</summary>
    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command || !context.IsLeading) return null;
        var limits = RateLimits;
        if (limits == WriteRateLimits.Unlimited || !Command.TryDecode(request.Payload, out var kind, out var message)) return null;
        var admitAt = _writes.FindAdmissionTime(request) ?? _locks.FindAdmissionTime(request) ?? _deletes.FindAdmissionTime(request);

        // The request was scheduled on an earlier attempt, so admit it once its time has come.
        if (admitAt is not null) return admitAt > context.Now ? s_wait : null;

        var index = context.State.View.Keys;
        switch (WriteClassifier.Classify(kind, message, index.Leases))
        {
            case WriteClass.Write when limits.WriteBytes < long.MaxValue:
                // A request that combines several clients' puts gets no admission time of its own. When it is delayed, the router splits
                // it, and each put then comes back here to be scheduled.
                if (request is { ReplyTo: BatchReply, MayBeApplied: false } && !_writes.IsFree(context.Now)) return s_wait;
                return Throttle(_writes, request, request.GrowthBytes ?? CommandGrowth.GetMaxBytes(request.Payload), limits.WriteBytes);
            case WriteClass.Lock when limits.WriteBytes < long.MaxValue:
                return Throttle(_locks, request, LockOverheadBytes + message.Length, Math.Max(MinLockRateBytes, limits.WriteBytes));
            case WriteClass.Delete when limits.DeleteBytes < long.MaxValue:
                return AdmitDelete(request, WriteClassifier.EstimateDelete(kind, message, index), limits.DeleteBytes);
            default:
                return null;
        }
    }

    /// <summary>
    /// Adds a lease's keys to the cost of the expiry command being built. Returns true if the command should take no more leases, because
    /// it has reached the size at which a delete becomes a range tombstone, which adds a layer to the index.
    /// </summary>
    public bool AddToExpiry(long lease)
    {
        var index = context.State.View.Keys;
        _expiryBytes += WriteClassifier.EstimateTombstoneBytes(index.Leases.Find(lease)?.KeyCount ?? 0, index);
        return _expiryBytes >= RangeTombstoneThresholdBytes;
    }

    /// <summary>Charges the finished expiry command to the rate limiter for expiries.</summary>
    public void EndExpiry()
    {
        var rate = RateLimits.DeleteBytes;
        if (rate < long.MaxValue) _expiries.Spend(Math.Min(_expiryBytes, RangeTombstoneThresholdBytes), Math.Max(1, rate), context.Now);
        _expiryBytes = 0;
    }

    private static WriteRateLimiter CreateLimiter(NodeOptions options, TimeSpan maxPause) =>
        new(2 * options.Election.Heartbeat, Math.Max(1, options.Limits.PendingRequests / 4), maxPause);

    private Hold? AdmitDelete(Request request, DeleteCost cost, long bytesPerSecond)
    {
        var isLarge = !cost.IsOneKey && cost.Bytes >= RangeTombstoneThresholdBytes;

        // A delete rate of zero means that there is no space for tombstones. A large delete becomes a range tombstone, which needs
        // almost none, and is still admitted.
        if (bytesPerSecond == 0 && !isLarge) return s_noSpaceForDeletes;
        return Throttle(_deletes, request, isLarge ? RangeTombstoneThresholdBytes : cost.Bytes, Math.Max(1, bytesPerSecond));
    }

    private Hold? Throttle(WriteRateLimiter limiter, Request request, long costBytes, long bytesPerSecond)
    {
        var admitAt = limiter.ScheduleAdmission(request, costBytes, bytesPerSecond, context.Now);
        if (admitAt <= context.Now) return null;
        metrics.ThrottledWrites++;
        return admitAt is null ? s_rejection : s_wait;
    }

    /// <summary>
    /// Computes the limits of the fastest connected followers that form a quorum with the leader. A follower without a recent report is
    /// assumed to have no backlog.
    /// </summary>
    private void UpdateFollowerLimits()
    {
        var lifetime = options.Election.Timeout;
        foreach (var (member, report) in _reports)
            if (context.Now - report.At > lifetime)
                _reports.Remove(member);
        var voters = context.Membership.Voters.Select(voter => voter.Id).ToList();

        // The supported level is null for a member that is not connected.
        var followerLimits = voters.Where(id => id != context.Self && health.GetSupportedLevel(id) is not null)
            .Select(id => _reports.TryGetValue(id, out var report) ? report.RateLimits : WriteRateLimits.Unlimited)
            .OrderByDescending(limits => (limits.WriteBytes, limits.DeleteBytes));
        var slowest = followerLimits.Take(voters.Count / 2).Aggregate(WriteRateLimits.Unlimited, (all, limits) => all.Min(limits));

        // Keep the shared Unlimited instance, because RateLimits compares it by reference.
        _followerLimits = slowest == WriteRateLimits.Unlimited ? WriteRateLimits.Unlimited : slowest;
    }

    private void ReportToLeader(WriteRateLimits limits)
    {
        var leader = context.Core.Leader;
        var needsReport = limits != WriteRateLimits.Unlimited || _lastReportedLimits != WriteRateLimits.Unlimited;
        if (!needsReport || leader.IsNone || leader == context.Self) return;
        if (health.GetSupportedLevel(leader) is not null && peers.Send(leader, limits)) _lastReportedLimits = limits;
    }

    /// <summary>
    /// Publishes the backlog and raises or clears its problem. A backlog comes and goes with each merge, so the problem is cleared only
    /// after a while without any.
    /// </summary>
    private void UpdateBacklogProblem(IndexMaintenanceBacklog backlog)
    {
        var now = context.Now;
        serviceStatus.IndexBacklog = backlog.Size;
        if (backlog.Size == 0)
        {
            if (_behindSince is null || now - _lastBehindAt < 3 * s_problemDelay) return;
            _behindSince = null;
            _isBacklogReported = false;
            problems.Clear(ProblemKind.IndexBacklog);
            return;
        }

        _lastBehindAt = now;
        _behindSince ??= now;
        if (_isBacklogReported || now - _behindSince < s_problemDelay) return;
        var work = backlog.ExcessLayers > 0 ? "merges its index files" : "writes its recent changes to index files";
        var description = $"{context.Name} {work} more slowly than clients write. "
            + "The leader throttles writes (backpressure) unless a majority of the members keeps up.";
        _isBacklogReported = true;
        problems.Set(new(ProblemKind.IndexBacklog, description, Remedy));
    }
}
