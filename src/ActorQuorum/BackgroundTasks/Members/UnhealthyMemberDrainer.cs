using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// The background task that handles gray failures, so that an unhealthy member (for example one with a hung or full disk) does no more harm
/// than a stopped one.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>An unhealthy leader transfers its leadership to a healthy voter.</item>
/// <item>An unhealthy member is drained, which means that it sends its clients to other members, but only while the others form a healthy
/// majority. A member whose state is stale, or that is cut off from a leader that another member follows, is drained as long as any other
/// member can serve.</item>
/// <item>When the cause ends, the member serves clients again after a <see cref="CatchUpProbe"/> has shown that it is up to date.</item>
/// </list>
/// </remarks>
internal sealed class UnhealthyMemberDrainer(
    BackgroundTaskContext context, ElectionOptions electionOptions, MemberHealthView health, WritableServiceStatus serviceStatus,
    DiskSpaceAccount? diskSpace, ProblemRegistry problems) : IBackgroundTask
{
    /// <summary>
    /// How long a member must be unhealthy before it transfers leadership or is drained. If the other members have the same fault, they
    /// have reported it by then, so that work is not moved to them in vain.
    /// </summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(1.5);

    private const int MaxDoublings = 5;

    private readonly Throttle _pollThrottle = new(TimeSpan.FromSeconds(1));
    private TimeSpan? _unhealthySince;
    private TimeSpan? _lowOnSpaceSince;
    private TimeSpan _nextTransferAt;
    private int _attempts;
    private CatchUpProbe? _probe;
    private bool _doOthersHaveLeader;

    public void Tick()
    {
        if (!context.IsLeading) _attempts = 0;
        var isCutOff = CheckCutOff();
        var cause = health.DrainCause ?? (isCutOff ? ProblemKind.NoLeader : null);
        _unhealthySince = cause is null ? null : _unhealthySince ?? context.Now;
        var isDue = context.Now - _unhealthySince >= s_delay;
        if (isDue) TryTransferLeadership(health.IsHealthy);

        // Also transfer leadership if this leader is merely low on disk space. As the leader it would reject journal events and compact the
        // whole cluster's history early, whereas as a follower it does no harm.
        _lowOnSpaceSince = diskSpace is { IsNearReserve: true } ? _lowOnSpaceSince ?? context.Now : null;
        if (context.Now - _lowOnSpaceSince >= s_delay) TryTransferLeadership(health.IsPeerWithFreeSpace);

        var shouldDrain = isDue && (health.HasHealthyQuorumWithout(context.Self)
            || ((isCutOff || health.MissesChanges) && health.CanOthersServe()));

        // A member stays drained after the cause has ended, until it has caught up.
        var isCatchingUp = !shouldDrain && serviceStatus.DrainNotice is not null && health.CanOthersServe() && !HasCaughtUp();
        if (!isCatchingUp) _probe = null;
        serviceStatus.DrainNotice = shouldDrain || isCatchingUp ? Describe(cause) : null;
        problems.SetOrClear(ProblemKind.Withdrawn, serviceStatus.DrainNotice);
    }

    /// <summary>
    /// Returns whether only this member lacks a leader, so that the cluster moves on without it. Only the other members know that, so they
    /// are polled meanwhile.
    /// </summary>
    private bool CheckCutOff()
    {
        if (!serviceStatus.IsLeaderlessWithQuorum) _doOthersHaveLeader = false;
        else if (_pollThrottle.Allows(context.Now))
        {
            context.Tell(new PollMemberStatus(
                poll => _doOthersHaveLeader = poll.Members.Any(member => member.Summary is { Leader.IsNone: false })));
        }

        return _doOthersHaveLeader;
    }

    private bool HasCaughtUp()
    {
        if (_probe is null or { HasSucceeded: false }) _probe = CatchUpProbe.Start(context, electionOptions.Timeout);
        return _probe.HasSucceeded == true;
    }

    private NodeProblem Describe(ProblemKind? cause)
    {
        var drained = $"{context.Name} is drained: it sends its clients to the other members";
        return cause is null
            ? new(ProblemKind.Withdrawn, $"{drained} until it has caught up with a leader.", "Wait, and start any member that is down.")
            : new(
                ProblemKind.Withdrawn, $"{drained}, because it has the problem {cause.Value.ToName()}.",
                "Resolve that problem. The member then serves clients again automatically.");
    }

    /// <summary>Attempts a leadership transfer, with exponential backoff because the leader accepts no writes during an attempt.</summary>
    private void TryTransferLeadership(Func<MemberId, bool> isEligible)
    {
        if (!context.IsLeading || context.Now < _nextTransferAt) return;
        var successors = context.Replica.Voters.Where(isEligible).ToList();
        if (successors.Count == 0) return;

        // Wait 3, 6, 12 and so on election timeouts between attempts.
        _nextTransferAt = context.Now + ((3 << Math.Min(_attempts, MaxDoublings)) * electionOptions.Timeout);
        context.Tell(new HandOver(successors[_attempts++ % successors.Count]));
    }
}
