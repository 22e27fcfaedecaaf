
namespace ActorQuorum.BackgroundTasks.Alarms;

/// <summary>
/// Helps a follower whose disk is too full for its background maintenance to free any space. Runs on the leader, as part of
/// <see cref="SpaceAlarms"/>.
/// </summary>
/// <remarks>
/// Such a follower can recover by replacing its files with a snapshot, but it may do so only when it is behind the leader's log. It falls
/// behind on purpose, by dropping a new entry. While all writes are rejected there are no new entries, so the leader periodically appends a
/// harmless one, by activating the NOSPACE alarm again. See docs/internals/storage.md, "A member that cannot free its garbage".
/// </remarks>
internal sealed class FullDiskFollowerRecovery(BackgroundTaskContext context, ClusterAlarm alarm)
{
    private static readonly TimeSpan s_minInterval = TimeSpan.FromSeconds(15);

    private TimeSpan _nextAttemptAt;
    private bool _hasRejectedWrite;

    public void OnWriteRejected() => _hasRejectedWrite = true;

    /// <summary>
    /// Appends such an entry if a write has been rejected since the previous attempt, unless the leader's own disk is nearly full.
    /// </summary>
    /// <param name="lowSpaceMembers">The members whose disks are nearly full.</param>
    public void TriggerIfDue(IReadOnlyCollection<MemberId> lowSpaceMembers)
    {
        if (context.Now < _nextAttemptAt || !_hasRejectedWrite || !alarm.IsReady || lowSpaceMembers.Contains(context.Self)) return;
        _hasRejectedWrite = false;
        if (lowSpaceMembers.Count == 0) return;
        _nextAttemptAt = context.Now + s_minInterval;
        alarm.Change(lowSpaceMembers.First(), isActive: true);
    }
}
