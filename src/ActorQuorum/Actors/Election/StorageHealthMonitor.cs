using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Turns the storage faults that the Raft core detects into problems and log lines for the operator. The <see cref="ElectionActor"/> calls
/// it on each tick and heartbeat reply.
/// </summary>
/// <remarks>
/// It reports this node's slow or hung disk and its outdated or copied data directory, and logs the faults that followers report. It also
/// renews the <see cref="OriginStamp"/> (the file by which a copied directory is recognized), and triggers the replacement of a data
/// directory that the cluster cannot use.
/// </remarks>
internal sealed class StorageHealthMonitor(
    ReplicaView replica, OriginStamp? originStamp, Action<ulong>? replaceDirectory, ProblemRegistry problems, ILogger logger)
{
    /// <summary>How long to wait before requesting a new data directory again, because the restart that replaces it can fail.</summary>
    private readonly Throttle _replacementThrottle = new(TimeSpan.FromSeconds(10));

    private readonly Dictionary<MemberId, MemberHealthIssue> _logged = [];
    private MemberHealthIssue _reportedFault;
    private TimeSpan? _nextStamp;
    private Task _stamping = Task.CompletedTask;

    public void Check(RaftCore core, TimeSpan now)
    {
        ReportSlowDisk(core.SlowDisk, now);
        if (core.HealthIssue != _reportedFault) ReportOwnFault(core.HealthIssue);
        if (originStamp is { } stamp) CheckOrigin(core, stamp, now);
        if (!core.NeedsNewDirectory || !_replacementThrottle.Allows(now)) return;
        replaceDirectory?.Invoke(core.KnownIncarnation);
    }

    public void OnFollowerStatus(MemberId member, MemberHealthIssue fault)
    {
        if (_logged.GetValueOrDefault(member) == fault) return;
        if (fault == MemberHealthIssue.None)
        {
            _logged.Remove(member, out var ended);
            if (ended == MemberHealthIssue.DiskHung)
                logger.LogInformation("The disk of {Member} responds again", replica.NameOf(member));
            return;
        }

        _logged[member] = fault;
        logger.LogWarning("{Problem} {Remedy}", fault.Describe(replica.NameOf(member)), fault.Advise());
    }

    /// <summary>
    /// Renews the origin stamp periodically. While the core treats the data directory as a copy (for example, a restored disk image), which
    /// may lack acknowledged writes, this method reports a problem instead.
    /// </summary>
    private void CheckOrigin(RaftCore core, OriginStamp stamp, TimeSpan now)
    {
        if (!core.IsCopy)
        {
            // If the stamp on disk still marks the directory as a copy, although the core trusts it again, renew the stamp at once.
            _nextStamp ??= stamp.IsCopy ? now : now + OriginStamp.RenewalPeriod;
            if (now < _nextStamp || !_stamping.IsCompleted) return;
            _nextStamp = now + OriginStamp.RenewalPeriod;

            // Renew on the thread pool, because the actor must not wait for the disk.
            _stamping = Task.Run(RenewStamp);
        }
        else if (!stamp.IsCopyConfirmed && (core.Membership.Members.Length > 1 || core.IsOutdatedCopy)
            && problems.Find(ProblemKind.CopiedDirectory) is null)
        {
            var description =
                $"The data directory of {replica.Name} is a copy, and may be missing acknowledged writes until the member has caught up.";
            var remedy = "If no leader is elected, start all members. If one cannot be started and these files come from a backup, "
                + "stop all members and run `aq recover` on the one with the newest data. "
                + $"If the files were only moved, delete {stamp.Path} instead, and restart the member.";
            problems.Set(new(ProblemKind.CopiedDirectory, description, remedy));
        }
    }

    private void RenewStamp()
    {
        originStamp!.Renew();
        problems.Clear(ProblemKind.CopiedDirectory);
    }

    private void ReportOwnFault(MemberHealthIssue fault)
    {
        _reportedFault = fault;
        var description = fault == MemberHealthIssue.None ? null : fault.Describe(replica.Name);
        var isHung = fault == MemberHealthIssue.DiskHung;
        problems.SetOrClear(ProblemKind.DiskHung, isHung ? description : null, fault.Advise());
        problems.SetOrClear(ProblemKind.OutdatedDirectory, isHung ? null : description, fault.Advise());
    }

    /// <summary>
    /// Reports a slow disk, or clears that problem. <paramref name="asLeader"/> is set if this node is the leader and a write took it much
    /// longer than it took its followers.
    /// </summary>
    private void ReportSlowDisk(SlowWrite? asLeader, TimeSpan now)
    {
        string? description = null;
        if (asLeader is { } slow && replica.HasLateWrite(now))
        {
            description = FormattableString.Invariant(
                $"The disk of {replica.Name} is slow: a write took at least {slow.Own.TotalMilliseconds:F0} ms, ")
                + FormattableString.Invariant($"and its followers needed {slow.Quorum.TotalMilliseconds:F0} ms.");
        }
        else if (replica.AreWritesSlow(now))
        {
            description = $"The disk of {replica.Name} is slow: each write takes more than half a second.";
        }

        problems.SetOrClear(
            ProblemKind.SlowDisk, description,
            "Check that disk. The other members take over this member's work until its writes are fast again.");
    }
}
