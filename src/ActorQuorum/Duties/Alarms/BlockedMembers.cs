using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.Duties.Alarms;

/// <summary>
/// Helps a follower whose disk is too full for its background maintenance to free any space. Runs on the leader, as part of
/// <see cref="SpaceAlarms"/>.
/// </summary>
/// <remarks>
/// Such a follower can recover by replacing its files with a snapshot, but it receives a snapshot only when it lags behind the log, which
/// happens when it drops an entry. While all writes are rejected there are no new entries, so the leader periodically appends one by
/// activating the NOSPACE alarm again. See docs/internals/storage.md, "A member that cannot free its garbage".
/// </remarks>
internal sealed class BlockedMembers(DutyContext context, ClusterAlarm alarm)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(15);

    private readonly Replica _node = context.Node;
    private TimeSpan _nextHelp;
    private bool _hasRefused;

    public void OnWriteRefused() => _hasRefused = true;

    /// <summary>Appends an entry if a write has been rejected since the last one, unless the leader's own disk is nearly full.</summary>
    /// <param name="shortMembers">The members whose disks are nearly full.</param>
    public void Help(IReadOnlyCollection<MemberId> shortMembers)
    {
        if (context.Now < _nextHelp || context.State.View.Level < FeatureLevel.BoundedSteps) return;
        if (_hasRefused && alarm.IsReady && !shortMembers.Contains(_node.Self)) RepeatAlarm(shortMembers);
    }

    /// <summary>Activates the alarm again, only to produce a log entry that the follower can drop.</summary>
    private void RepeatAlarm(IReadOnlyCollection<MemberId> shortMembers)
    {
        _hasRefused = false;
        if (shortMembers.Count == 0) return;
        _nextHelp = context.Now + s_pause;
        alarm.Change(shortMembers.First(), isActive: true);
    }
}
