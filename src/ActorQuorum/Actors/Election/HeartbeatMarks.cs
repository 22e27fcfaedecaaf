using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>Adds the leader's revision to its regular heartbeats. Those that confirm reads in between go without it.</summary>
internal sealed class HeartbeatMarks(Replica node)
{
    private readonly Dictionary<MemberId, TimeSpan> _dueAt = [];

    public Heartbeat AddTo(Heartbeat heartbeat, TimeSpan now)
    {
        if (heartbeat.Round == Heartbeat.CommitNotice || now < _dueAt.GetValueOrDefault(heartbeat.To) || node.IsDivergent) return heartbeat;
        if (node.Store.Commands.SupportedLevel < FeatureLevel.Outcomes) return heartbeat;
        _dueAt[heartbeat.To] = now + (node.Options.Election.Heartbeat / 2);
        return heartbeat with { Applied = node.Revisions.Newest };
    }
}
