using ActorQuorum.NodeState;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Actors.Election.Priorities;

/// <summary>Decides whether this node could do a leader's work, as far as the Raft core cannot know it.</summary>
internal sealed class NodeFitness(NodeSetup node)
{
    /// <summary>How long priorities do not undo a hand-over. This leaves an operator time to stop the former leader.</summary>
    public static readonly TimeSpan HandOverHold = TimeSpan.FromMinutes(1);

    /// <summary>Ends before the hold, so that this node is ready again when the next leader chooses.</summary>
    private static readonly TimeSpan s_resignation = TimeSpan.FromSeconds(45);

    private readonly TrailingIndex _committed = new(node.Options.Election.Timeout, first: 0);
    private TimeSpan _declinesUntil;

    public static bool HasAlarm(NodeView view, MemberId member) =>
        view.State.View.Alarms is { IsEmpty: false } alarms
        && alarms.Raised.Concat(alarms.Activated).Any(alarm => alarm.MemberId == member.Value);

    /// <summary>Records that this leader was asked to hand over. It may be about to stop, so it does not ask for the role back.</summary>
    public void Resign(TimeSpan now) => _declinesUntil = now + s_resignation;

    public bool Check(long commitIndex, long appliedIndex, TimeSpan now)
    {
        _committed.Follow(commitIndex, now);
        return now >= _declinesUntil && appliedIndex >= _committed.Value
            && node.View is { IsStopping: false, DiskSpace: DiskSpace.Enough } && !HasAlarm(node.View, node.Self);
    }
}
