using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Computes the size to which the store may grow so that it fits on the disks of all members. <see cref="SpaceAlarms"/> rejects puts above
/// that size.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>Each member periodically sends the others two limits: the store size that its disk can hold now
/// (<see cref="DiskSpaceAccount.LimitBytes"/>), and the size that it could hold without other applications' files
/// (<see cref="DiskSpaceAccount.WholeDiskLimitBytes"/>). All members receive them, so that a later leader also knows the limit of a member
/// that is down.</item>
/// <item>The cluster's limit is at most the smallest whole-disk limit.</item>
/// <item>A current limit lowers the cluster's limit only if no majority has more space, so other files on one member's disk do not stop
/// writes.</item>
/// <item>The leader reserves space for commands that are admitted but not yet applied, so that together they cannot exceed the
/// limit.</item>
/// </list>
/// See docs/reference/capacity.md, "Disk space".
/// </remarks>
internal sealed class DiskLimits(
    BackgroundTaskContext context, StorageOptions storageOptions, MemberHealthView health, DiskSpaceAccount? diskSpace, IPeers peers,
    ProblemRegistry problems)
{
    private const int WarningPercent = 80;

    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_reportLifetime = 3 * s_reportPeriod;

    private static readonly Hold s_wait = new(
        QuorumError.Overloaded,
        "overloaded: a disk is nearly full, so the leader applies earlier writes first; retry, or send fewer at a time",
        CanWait: true);

    private readonly SortedDictionary<MemberId, Report> _reports = [];
    private readonly Dictionary<MemberId, TimeSpan> _nextReports = [];
    private (MemberId Member, long Bytes, bool IsDown) _smallestPeerLimit = (MemberId.None, long.MaxValue, false);
    private TimeSpan _nextMeasurement;

    /// <summary>
    /// Whether this node has the least space within the majority that has the most space. For example, with limits of 9, 5 and 1 GB, that
    /// majority is the first two members, and the bottleneck is the one with 5 GB.
    /// </summary>
    private bool _isQuorumBottleneck = true;

    /// <summary>
    /// The space reserved for admitted commands that may not be applied yet. A bucket is released when its expected last log index is
    /// applied. There are two buckets, because under constant load the last index of a single bucket would keep moving and it would never
    /// be released.
    /// </summary>
    private (long Bytes, long LastIndex) _olderReservation;
    private (long Bytes, long LastIndex) _newerReservation;

    public long LimitBytes => Math.Min(OwnEffectiveLimitBytes, _smallestPeerLimit.Bytes);

    /// <summary>The member whose disk sets <see cref="LimitBytes"/>.</summary>
    public MemberId LimitingMember => OwnEffectiveLimitBytes <= _smallestPeerLimit.Bytes ? context.Self : _smallestPeerLimit.Member;

    public MemberQuotas Quotas { get; } = new(context, storageOptions, diskSpace);

    /// <summary>Whether the store has reached both the cluster's limit and the current limit of this node's disk.</summary>
    public bool IsOwnReached => FootprintBytes >= OwnLimitBytes && IsReached;

    public bool IsReached => FootprintBytes >= LimitBytes;

    /// <summary>
    /// The disk space that the store needs, without the keys that the newest revision has deleted (<c>PinnedBytes</c>). Those keys can be
    /// compacted only after one more write, so counting them could block the very write that frees them.
    /// </summary>
    public long FootprintBytes => context.State is var state ? state.FootprintBytes - (2 * state.PinnedBytes) : 0;

    private long OwnLimitBytes => diskSpace?.LimitBytes ?? long.MaxValue;

    private long WholeDiskBytes => diskSpace?.WholeDiskLimitBytes ?? long.MaxValue;

    /// <summary>The limit that this node's disk sets for the cluster.</summary>
    private long OwnEffectiveLimitBytes => _isQuorumBottleneck ? OwnLimitBytes : WholeDiskBytes;

    /// <summary>
    /// Delays a command until the free space has been measured again, if another application may have just filled the disk. A failed write
    /// to the log would stop the node.
    /// </summary>
    public Hold? HoldForMeasurement(int commandBytes)
    {
        if (diskSpace?.IsOutdated(commandBytes) != true) return null;
        context.Tell(new MeasureSpace());
        return s_wait;
    }

    /// <summary>
    /// Reserves disk space for a command, or delays the command if it would not fit together with those that are not applied yet.
    /// </summary>
    public Hold? Reserve(ReadOnlyMemory<byte> command)
    {
        var appliedIndex = context.State.AppliedIndex;
        if (appliedIndex >= _newerReservation.LastIndex) _newerReservation.Bytes = 0;
        if (appliedIndex >= _olderReservation.LastIndex) (_olderReservation, _newerReservation.Bytes) = (_newerReservation, 0);
        var (pendingBytes, availableBytes) = (_olderReservation.Bytes + _newerReservation.Bytes, LimitBytes - FootprintBytes);

        // Also stay within the free space of this node's own disk, which must keep half of storage.reserve. Halve the rest, because a
        // command is written twice: to the log and to the store.
        if (diskSpace is { FreeBytes: { } freeBytes })
            availableBytes = Math.Min(availableBytes, (freeBytes - (storageOptions.ReserveBytes / 2)) / 2);
        if (pendingBytes > 0 && pendingBytes + command.Length > availableBytes && RequestCost.NeedsSpace(command)) return s_wait;
        _newerReservation =
            (_newerReservation.Bytes + command.Length, Math.Max(_newerReservation.LastIndex, context.Replica.Core.LastIndex) + 1);
        return null;
    }

    /// <summary>
    /// Releases all reservations once the whole log is applied, including those of commands that were rejected later and never reached the
    /// log.
    /// </summary>
    public void ReleaseUnusedReservations()
    {
        if (context.State.AppliedIndex >= context.Replica.Core.LastIndex) (_olderReservation, _newerReservation) = (default, default);
    }

    /// <summary>
    /// Records a member's limits. It also remembers the member's highest limit, for use while the member is down, because its last report
    /// may be too low if other files filled its disk. A limit that the store already exceeds is not remembered, so that an operator can
    /// resume writes by stopping a member whose disk is too small.
    /// </summary>
    public void OnReport(MemberId from, DiskLimit report)
    {
        var bytes = Math.Max(report.Bytes, report.WholeBytes);
        var highest = _reports.GetValueOrDefault(from).HighestBytes;
        _reports[from] = new(report, bytes, bytes > FootprintBytes ? Math.Max(highest ?? 0, bytes) : highest, context.Now);
        RecomputeLimit();
    }

    /// <summary>Recomputes the cluster's limit and sends this member's report where it is due. Called once a second.</summary>
    public void Update()
    {
        RemoveStaleReports();
        RecomputeLimit();
        if (diskSpace is { } disk) UpdateProblem(disk);
        if (Quotas.CreateReport(OwnLimitBytes) is not { } report) return;
        if (OwnLimitBytes < long.MaxValue && context.Now >= _nextMeasurement)
        {
            _nextMeasurement = context.Now + s_reportPeriod;
            context.Tell(new MeasureSpace());
        }

        report = report with
        {
            WholeBytes = Math.Min(WholeDiskBytes, DiskLimit.Unlimited),
            Version = ProductVersion.Text,
            ClockMs = Math.Max(0, context.Clock.GetUtcNow().ToUnixTimeMilliseconds()),
        };
        foreach (var member in context.OtherMemberIds)
        {
            var isDue = context.Now >= _nextReports.GetValueOrDefault(member);
            if (isDue && health.GetSupportedLevel(member) is not null && peers.Send(member, report))
                _nextReports[member] = context.Now + s_reportPeriod;
        }
    }

    public string DescribeReached()
    {
        var isDown = LimitingMember != context.Self && _smallestPeerLimit.IsDown;
        return $"the store needs {FootprintBytes} bytes of disk space, and the disk of {context.NameOf(LimitingMember)} can hold only "
            + $"{LimitBytes}; delete keys and compact, or enlarge that disk{(isDown ? ", or remove that member, which is down" : "")}";
    }

    /// <summary>
    /// Drops the report of a member that stays connected but has stopped reporting, which means that it no longer has any limit. The report
    /// of a disconnected member is kept.
    /// </summary>
    private void RemoveStaleReports()
    {
        foreach (var (member, report) in _reports.ToList())
        {
            // The supported level is null for a member that is not connected.
            if (health.GetSupportedLevel(member) is null) _reports[member] = report with { DownAt = context.Now };
            else if (context.Now - report.ReceivedAt > s_reportLifetime && context.Now - report.DownAt > s_reportLifetime)
                _reports.Remove(member);
        }
    }

    private void RecomputeLimit()
    {
        _smallestPeerLimit = (MemberId.None, long.MaxValue, false);
        foreach (var (member, report) in _reports.ToList())
        {
            var isDown = context.Now - report.ReceivedAt > s_reportLifetime;

            // Use the member's highest limit if it is silent, or if its disk is full and a majority can continue without it. Otherwise use
            // its whole-disk limit.
            var limit = isDown || health.IsFullAndDispensable(member) ? report.HighestBytes : report.WholeDiskBytes;
            if (!context.MemberIds.Contains(member)) _ = _reports.Remove(member) | _nextReports.Remove(member);
            else if (limit is { } bytes && bytes < _smallestPeerLimit.Bytes)
                _smallestPeerLimit = (member, bytes, isDown);
        }

        LimitToQuorum();
        Quotas.Update(_reports.Select(report => (report.Key, report.Value.Limit)));
        diskSpace?.ClusterLimitBytes = LimitBytes;
    }

    /// <summary>Lowers the limit to the smallest current limit within the quorum that has the most space.</summary>
    private void LimitToQuorum()
    {
        var bottleneck = context.Replica.Voters.Where(health.Reaches).OrderByDescending(GetCurrentLimit).Take(context.Replica.QuorumSize)
            .LastOrDefault();
        _isQuorumBottleneck = bottleneck == context.Self;
        if (!_isQuorumBottleneck && GetCurrentLimit(bottleneck) < _smallestPeerLimit.Bytes)
            _smallestPeerLimit = (bottleneck, GetCurrentLimit(bottleneck), false);
    }

    private long GetCurrentLimit(MemberId member) =>
        member == context.Self ? OwnLimitBytes : _reports.TryGetValue(member, out var report) ? report.Limit.Bytes : long.MaxValue;

    private void UpdateProblem(DiskSpaceAccount disk)
    {
        var percent = 100.0 * FootprintBytes / Math.Max(1, disk.LimitBytes);
        var description = disk.IsNearReserve ? $"The disk of {context.Name} has only {disk.FreeBytes >> 20} MiB free."
            : percent >= WarningPercent ? $"The store uses {percent:0} % of the space available to it on the disk of {context.Name}."
            : null;
        problems.SetOrClear(
            ProblemKind.DiskNearlyFull,
            description is null ? null : $"{description} When the disk is full, the member is drained or the cluster rejects puts.",
            "Delete keys and compact, remove other files from the disk, or enlarge it.");
    }

    /// <summary>A member's latest report.</summary>
    /// <param name="Limit">The report as the member sent it.</param>
    /// <param name="WholeDiskBytes">The store size that its disk could hold without other applications' files.</param>
    /// <param name="HighestBytes">The limit that applies while the member is down, or null for none.</param>
    /// <param name="ReceivedAt">When the report arrived.</param>
    /// <param name="DownAt">When the member was last seen disconnected.</param>
    private readonly record struct Report(
        DiskLimit Limit, long WholeDiskBytes, long? HighestBytes, TimeSpan ReceivedAt, TimeSpan DownAt = default);
}
