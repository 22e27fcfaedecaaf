using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// The background task that raises and clears the NOSPACE alarm (as in etcd), and rejects commands that consume space while a disk or a
/// quota is full.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>A member that is low on space reports this to the leader once a second. A healthy member sends no such report.</item>
/// <item>The leader activates the alarm for that member and rejects puts, but still admits commands that free space, such as deletes and
/// compactions.</item>
/// <item>A report expires after five seconds, so the alarm clears by itself when the member has space again or is stopped.</item>
/// </list>
/// If other applications' files fill a member's disk while a majority still has space, that member drains its clients instead of reporting
/// a shortage, and the cluster keeps accepting writes.
/// </remarks>
internal sealed class SpaceAlarms(
    BackgroundTaskContext context, StorageOptions storageOptions, MemberHealthView health, DiskSpaceAccount? diskSpace, IPeers peers,
    ProblemRegistry problems, ILogger logger) : IBackgroundTask, IAdmissionCheck
{
    /// <summary>A command up to this size always fits into the log while space is low.</summary>
    private const int SmallCommandBytes = 64 << 10;

    /// <summary>
    /// The most keys that the store may hold. It is below the 32-bit limit of key counts, because pending commands can add more keys.
    /// </summary>
    public const int MaxKeys = 2_000_000_000;

    /// <summary>How long a shortage report stays valid. This spans several report periods, because messages can be lost.</summary>
    private static readonly TimeSpan s_reportLifetime = TimeSpan.FromSeconds(5);

    private static readonly Hold s_awaitsSuccessor =
        new(QuorumError.NoSpace, "the leader's disk is nearly full, and no other member has taken over yet", CanWait: true);

    private readonly Throttle _reportThrottle = new(TimeSpan.FromSeconds(1));
    private readonly DiskLimits _limits = new(context, storageOptions, health, diskSpace, peers, problems);
    private readonly SpaceProblem _problem = new(context, problems);
    private readonly ClusterAlarm _alarm = new(context, AlarmType.Nospace);
    private readonly SortedDictionary<MemberId, (Shortage Kind, TimeSpan ReportedAt)> _shortages = [];
    private TimeSpan _leaderSince;
    private bool _wasQuotaReached;

    /// <summary>Whether this node's disk has enough free space, no member reports a shortage, and no NOSPACE alarm is active.</summary>
    public bool HasSpace => context.Replica.DiskSpace == DiskSpace.Enough && _shortages.Count == 0 && !context.State.View.Alarms.HasNoSpace;

    public PersistenceQuota Journals => field ??= new(context, diskSpace, problems, _limits);

    private FullDiskFollowerRecovery FollowerRecovery => field ??= new(context, _alarm);

    private bool IsQuotaReached => ReachedQuota is not null;

    /// <summary>
    /// The first limit that this node's store has reached (the memory quota, the disk quota or the disk's size), or null. Keys that the
    /// newest revision has deleted (<c>PinnedBytes</c>) do not count, because they can be compacted only after one more write, which they
    /// must not block.
    /// </summary>
    private Shortage? ReachedQuota =>
        context.State is var state && state.SizeBytes - state.PinnedBytes >= state.QuotaBytes ? Shortage.MemoryQuota
        : state.StoreBytes - state.PinnedBytes >= state.DiskQuotaBytes ? Shortage.DiskQuota
        : _limits.IsOwnReached ? Shortage.Disk
        : null;

    /// <summary>Whether a compaction is freeing memory, or this node is the leader and is about to propose one.</summary>
    private bool IsFreeingMemory => context.State is var state && (state.IsFreeing || (context.IsLeading && state.RevisionToCompact > 0));

    public void Tick()
    {
        _limits.ReleaseUnusedReservations();
        if (!_reportThrottle.Allows(context.Now)) return;
        _limits.Update();
        Journals.Update();

        // Report a quota only if it is reached in two consecutive checks, and no compaction is about to free space.
        var isQuotaReached = IsQuotaReached && !IsFreeingMemory;
        ReportShortage(isQuotaReached && _wasQuotaReached);
        _wasQuotaReached = isQuotaReached;
        if (context.IsLeading && _shortages.Count > 0 && context.Now - _leaderSince > s_reportLifetime)
            FollowerRecovery.TriggerIfDue([.. _shortages.Keys.Where(member => _shortages[member].Kind == Shortage.Disk)]);
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case Elected: _shortages.Clear(); _leaderSince = context.Now; break;
            case FromPeer(var from, DiskLimit report): _limits.OnReport(from, report); break;
            case DiskSpaceChanged: ReportShortage(isOverQuota: false); break;

            // A full member is "dispensable" if the cluster can continue without it. It then counts as down, and raises no alarm.
            case FromPeer(var from, SpaceShortage(var kind)) when context.IsLeading && !health.IsFullAndDispensable(from):
                _shortages[from] = (kind, context.Now);
                break;
        }
    }

    /// <summary>
    /// While space is low, admits only commands that need no space, such as deletes and compactions. Other commands wait if a compaction
    /// will end the shortage, and are rejected otherwise.
    /// </summary>
    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command || !context.IsLeading) return null;
        if (_limits.HoldForMeasurement(request.Payload.Length) is { } unmeasured) return unmeasured;
        var (disk, state) = (context.Replica.DiskSpace, context.State);
        if (Journals.Admit(request.Payload, IsFreeingMemory) is { } hold) return hold;
        if (state.View.Keys.Live >= MaxKeys && RequestCost.NeedsSpace(request.Payload))
            return new(QuorumError.NoSpace, $"the store has reached its limit of {MaxKeys} keys; delete keys", CanWait: false);
        var isLimitReached = _limits.IsReached;
        if (HasSpace && !IsQuotaReached && !isLimitReached) return _limits.Reserve(request.Payload);

        // Space is short from here on. Admit a command that needs no space in the store, such as a delete, as long as its log entry fits on
        // the disk.
        if (disk != DiskSpace.VeryLow && FitsReserve(request.Payload.Length) && !RequestCost.NeedsSpace(request.Payload)) return null;

        if (disk != DiskSpace.Enough && WouldSuccessorAccept(request.Payload)) return s_awaitsSuccessor;
        FollowerRecovery.OnWriteRejected();

        // Name the first cause that applies: this node's disk, its quotas, the cluster's disk limit, another member's shortage, or an
        // alarm.
        var reason = disk != DiskSpace.Enough
                ? $"the leader's disk is nearly full; free some space on {context.Name}, and writes will resume automatically"
            : ReachedQuota == Shortage.MemoryQuota
                ? $"the store has {state.SizeBytes} bytes in memory, and its quota is {state.QuotaBytes}; "
                    + "delete keys, or raise storage.quota"
            : ReachedQuota == Shortage.DiskQuota
                ? $"the store has {state.StoreBytes} bytes, and its disk quota is {state.DiskQuotaBytes}; "
                    + "delete keys, or raise storage.disk-quota"
            : isLimitReached ? _limits.DescribeReached()
            : _shortages.Count > 0 ? $"the NOSPACE alarm is active, because {Describe(_shortages.Keys.First())}"
            : "the NOSPACE alarm is active; free space on the disks of the affected members, or delete keys and compact";

        // The disk is too full even for a delete. If no other application's files are to blame, the node's own maintenance is using the
        // space briefly, so let the command wait.
        if (disk == DiskSpace.VeryLow && diskSpace is { HasForeignFiles: false } && !RequestCost.NeedsSpace(request.Payload))
            return new(QuorumError.NoSpace, reason, CanWait: true);

        // Let the command wait only if the disks have space and no alarm is active, so that only a quota or the disk limit is in the way,
        // and if a compaction is freeing space. Otherwise reject it.
        return new(QuorumError.NoSpace, reason, CanWait: HasSpace && (IsFreeingMemory || !(IsQuotaReached || isLimitReached)));
    }

    /// <summary>
    /// Whether another member could accept the command as the leader. A put needs a majority with free space, but a delete needs only one
    /// healthy voter to take over.
    /// </summary>
    private bool WouldSuccessorAccept(ReadOnlyMemory<byte> command) => health.IsFullAndDispensable(context.Self)
        || (!RequestCost.NeedsSpace(command) && context.Replica.Voters.Any(voter => voter != context.Self && health.IsHealthy(voter)));

    /// <summary>
    /// Whether a command's log entry fits into the disk reserve (<c>storage.reserve</c>). Even a delete can be large, because it contains
    /// its key. A large command may use half of the reserve, because deletes are throttled.
    /// </summary>
    private bool FitsReserve(int commandBytes)
    {
        if (commandBytes <= SmallCommandBytes) return true;
        var halfBytes = storageOptions.ReserveBytes / 2;
        return commandBytes <= halfBytes && (diskSpace?.EstimatedFreeBytes ?? long.MaxValue) - commandBytes >= halfBytes;
    }

    private void ReportShortage(bool isOverQuota)
    {
        var isFull = context.Replica.DiskSpace != DiskSpace.Enough;
        problems.SetOrClear(
            ProblemKind.DiskFull, isFull ? $"The disk of {context.Name} has less than storage.reserve of free space." : null,
            "Remove other files from that disk, or enlarge it. Never delete files in the data directory.");
        var shortage = isFull ? Shortage.Disk : isOverQuota ? ReachedQuota : null;
        if (health.IsFullAndDispensable(context.Self)) shortage = null;
        if (shortage is not { } kind) _shortages.Remove(context.Self);
        else if (context.IsLeading) _shortages[context.Self] = (kind, context.Now);
        else if (!context.Core.Leader.IsNone) peers.Send(context.Core.Leader, new SpaceShortage(kind));
        if (context.IsLeading) UpdateAlarms();
        _problem.Update(shortage, _shortages.Count == 0 && _limits.IsReached && !IsFreeingMemory ? _limits.LimitingMember : null);
    }

    private string Describe(MemberId member) => _shortages[member].Kind switch
    {
        Shortage.Disk => $"the disk of {context.NameOf(member)} is nearly full; free space on it, or delete keys and compact",
        Shortage.MemoryQuota =>
            $"the memory of the store on {context.NameOf(member)} has reached storage.quota; delete keys, or raise the quota",
        Shortage.DiskQuota => $"the store on {context.NameOf(member)} has reached storage.disk-quota; delete keys, or raise the quota",
        _ => $"the disk of {context.NameOf(member)} is nearly full, or its store has reached storage.quota",
    };

    /// <summary>Proposes the next change needed to bring the stored alarms in line with the members' reports.</summary>
    private void UpdateAlarms()
    {
        foreach (var (member, (_, reportedAt)) in _shortages.ToList())
            if (context.Now - reportedAt > s_reportLifetime || health.IsFullAndDispensable(member))
                _shortages.Remove(member);
        if (!_alarm.IsReady) return;
        foreach (var member in _shortages.Keys.Except(_alarm.Members))
        {
            logger.LogWarning("Alarm NOSPACE: {Reason}. The cluster rejects puts until there is space", Describe(member));
            _alarm.Change(member, isActive: true);
            return;
        }

        // A new leader gives the other members time to report before it clears their alarms.
        var hasWaitedForReports = context.Now - _leaderSince > s_reportLifetime;
        foreach (var member in _alarm.Members.Except(_shortages.Keys).Where(member => hasWaitedForReports || member == context.Self))
        {
            logger.LogInformation("Alarm NOSPACE cleared for {Member}", context.NameOf(member));
            _alarm.Change(member, isActive: false);
            return;
        }
    }
}
