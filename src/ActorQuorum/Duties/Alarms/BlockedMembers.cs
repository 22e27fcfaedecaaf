using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.Duties.Alarms;

/// <summary>
/// The leader's part in helping a member whose upkeep has no room. Only a follower that is behind can replace its files by a snapshot
/// (docs/internals/storage.md, "A member that cannot free its garbage").
/// </summary>
internal sealed class BlockedMembers(DutyContext context, ClusterAlarm alarm)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(15);

    private readonly Replica _node = context.Node;
    private TimeSpan _nextHelp;
    private bool _hasRefused;

    public void OnWriteRefused() => _hasRefused = true;

    /// <param name="shortMembers">The members whose disks are nearly full.</param>
    public void Help(IReadOnlyCollection<MemberId> shortMembers)
    {
        if (context.Now < _nextHelp || context.State.View.Level < FeatureLevel.BoundedSteps) return;
        if (_hasRefused && alarm.IsReady && !shortMembers.Contains(_node.Self)) RepeatAlarm(shortMembers);
    }

    /// <summary>A follower falls behind by dropping an entry. Refused writes add none, so this adds one.</summary>
    private void RepeatAlarm(IReadOnlyCollection<MemberId> shortMembers)
    {
        _hasRefused = false;
        if (shortMembers.Count == 0) return;
        _nextHelp = context.Now + s_pause;
        alarm.Change(shortMembers.First(), isActive: true);
    }
}
