using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Watches;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Asks the MaintenanceActor to save a copy of this node's diverged state, and then to replace the state with the leader's.
/// </summary>
internal sealed record SetStateAside;

/// <summary>The leader's state has replaced this node's diverged state.</summary>
internal sealed record StateRepaired : BackgroundTaskEvent;

/// <summary>
/// The background task that takes this member out of service while its state has diverged from that of the other members, and has the state
/// replaced by the leader's.
/// </summary>
/// <remarks>
/// Divergence is detected by the leader's periodic hash check (<see cref="CorruptionChecker"/>), or when two members have different
/// revisions at the same log index (<see cref="RevisionCheck"/>). In the second case either member can be wrong, so the majority decides:
/// <list type="number">
/// <item>The member polls the others for their applied index and revision.</item>
/// <item>It stops serving while it contradicts a healthy leader, or while no majority can agree with it. If it is the leader, it transfers
/// its leadership.</item>
/// <item>If a majority disagrees with it, and the leader and a majority are still serving two seconds later, it repairs itself.</item>
/// </list>
/// See docs/internals/state-machine.md, "Diverged members".
/// </remarks>
internal sealed class StateRepair(
    BackgroundTaskContext context, WritableServiceStatus serviceStatus, WatchHub watches, SnapshotFiles? snapshotFiles, IPeers peers,
    RevisionCheck revisions, Action? restartEmpty, ProblemRegistry problems, ILogger logger) : IBackgroundTask
{
    /// <summary>
    /// How long a member's poll response stays valid. It is also the delay before a repair, which gives the other members time to find out
    /// whether they differ from each other too.
    /// </summary>
    private static readonly TimeSpan s_responseLifetime = TimeSpan.FromSeconds(2);

    private readonly Throttle _pollThrottle = new(TimeSpan.FromMilliseconds(100));
    private readonly Dictionary<MemberId, (bool IsServing, TimeSpan At)> _responses = [];

    /// <summary>
    /// When a majority first disagreed with this node. Only a repair resets it, because revisions can become equal again while the keys
    /// still differ.
    /// </summary>
    private TimeSpan? _outvotedAt;

    private bool _hasHashMismatch;
    private bool _isRepairing;
    private bool _isProblemReported;

    /// <summary>
    /// Records whether the leader's corruption check has found that the hash of this node's state differs from the majority's.
    /// </summary>
    public void SetHashMismatch(bool hasMismatch)
    {
        _hasHashMismatch = hasMismatch;
        PublishStatus();
    }

    public void Repair()
    {
        if (_isRepairing) return;
        _isRepairing = true;
        PublishStatus();
        logger.LogError("{Node} is replacing its corrupt state with the leader's state", context.Name);

        // A node without a snapshot store has no files to save first.
        if (snapshotFiles is null) restartEmpty?.Invoke();
        else context.Tell(new SetStateAside());
    }

    public void Tick()
    {
        if (!context.Replica.IsDivergent && !revisions.HasDisagreement()) return;
        foreach (var (member, response) in _responses)
            if (context.Now - response.At > s_responseLifetime)
                _responses.Remove(member);
        revisions.KeepOnly(_responses.Keys);
        EvaluateResponses();
        PublishStatus();
        if (!_pollThrottle.Allows(context.Now)) return;

        // The request number is 0, because replies are not matched to requests.
        foreach (var member in context.OtherMemberIds)
            peers.Send(member, new SummaryRequest(0));
        var successor = context.MemberIds.FirstOrDefault(member => IsServing(member) && context.Membership.IsVoter(member));
        if (context.Replica.IsDivergent && context.IsLeading && !successor.IsNone) context.Tell(new HandOver(successor));
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case FromPeer(var from, SummaryReply { Summary: var summary }):
                _responses[from] = (summary.CanVote && !summary.Problems.Any(problem => problem.Is(ProblemKind.StateDiffers)), context.Now);
                revisions.Compare(from, summary.AppliedIndex, summary.Revision, isLeader: false);
                break;
            case StateRepaired:
                _outvotedAt = null;
                _isRepairing = false;
                revisions.IsInDoubt = false;
                SetHashMismatch(false);
                break;
        }
    }

    private bool IsServing(MemberId member) => _responses.GetValueOrDefault(member).IsServing;

    private void EvaluateResponses()
    {
        var members = context.Membership;
        var leader = context.Core.Leader;
        if (members.Members.IsEmpty) return;

        // AgreesWith returns null for a member whose revision is not known.
        if (members.IsQuorum(member => revisions.AgreesWith(member) == false)) _outvotedAt ??= context.Now;
        var mayBeRight = _outvotedAt is null && members.IsQuorum(member => revisions.AgreesWith(member) != false);
        var isConfirmed = members.IsQuorum(member => member == context.Self || revisions.AgreesWith(member) == true);

        // Stop serving (IsInDoubt) if no majority can agree with this node, or if it contradicts the leader. The leader may be the one that
        // is wrong, but it finds out only when this node reports the problem.
        var contradictsLeader = IsServing(leader) && revisions.AgreesWith(leader) == false;
        if (!mayBeRight || contradictsLeader) revisions.IsInDoubt = true;
        else if (isConfirmed) revisions.IsInDoubt = false;
        if (context.Now - _outvotedAt >= s_responseLifetime && IsServing(leader) && members.IsQuorum(IsServing)) Repair();
    }

    private void PublishStatus()
    {
        serviceStatus.HasDivergedState = _hasHashMismatch || _isRepairing;
        if (context.Replica.IsDivergent == _isProblemReported) return;
        _isProblemReported = !_isProblemReported;
        watches.SetSuspended(_isProblemReported);
        problems.SetOrClear(
            ProblemKind.StateDiffers,
            _isProblemReported ? $"The state of {context.Name} differs from that of other members, so it does not serve clients." : null,
            "Start any member that is down. If a majority agrees, the repair is automatic. "
            + "Otherwise save a backup from each member, and restore the best one (docs/operate/corruption.md).");
    }
}
