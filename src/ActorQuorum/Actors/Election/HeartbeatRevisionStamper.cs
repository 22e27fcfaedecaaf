using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Adds the leader's applied index and store revision to its heartbeats, so that followers can detect that their state has diverged. Each
/// follower gets them at most twice per heartbeat interval, so most of the extra heartbeats for ReadIndex go without. The
/// <see cref="ElectionActor"/> uses it.
/// </summary>
internal sealed class HeartbeatRevisionStamper(Replica replica, RaftCore core)
{
    private readonly Dictionary<MemberId, TimeSpan> _dueAt = [];

    public Heartbeat AddTo(Heartbeat heartbeat, TimeSpan now)
    {
        if (heartbeat.Round == Heartbeat.CommitNotice || now < _dueAt.GetValueOrDefault(heartbeat.To) || replica.IsDivergent)
            return heartbeat;
        if (replica.Store.Commands.SupportedLevel < FeatureLevel.Outcomes) return heartbeat;
        _dueAt[heartbeat.To] = now + (replica.Options.Election.Heartbeat / 2);
        var applied = replica.Revisions.Newest;

        // The heartbeat's commit index is zero until the follower has acknowledged an entry, so the follower cannot compare logs. Add the
        // entry's term, so that its ForkGuard can distinguish a forked log from a diverged state.
        if (heartbeat.CommitIndex == 0 && applied is not null && applied.Index >= core.Log.BaseIndex && applied.Index <= core.Log.LastIndex)
            applied = applied with { Term = core.Log.TermAt(applied.Index) };
        return heartbeat with { Applied = applied };
    }
}
