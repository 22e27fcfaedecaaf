using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Adds the leader's applied index and store revision to its heartbeats, so that followers can detect that their state has diverged. Each
/// follower gets them at most twice per heartbeat interval, so most of the extra heartbeats for ReadIndex go without. The
/// <see cref="ElectionActor"/> uses it.
/// </summary>
internal sealed class HeartbeatRevisionStamper(ReplicaView replica, ElectionOptions electionOptions, RevisionCheck revisions, RaftCore core)
{
    private readonly Dictionary<MemberId, TimeSpan> _dueAt = [];

    public Heartbeat AddTo(Heartbeat heartbeat, TimeSpan now)
    {
        // Add nothing to a commit notice (a heartbeat that only announces a commit index), before the follower is due, or if this leader's
        // own state has diverged.
        if (heartbeat.Round == Heartbeat.CommitNotice || now < _dueAt.GetValueOrDefault(heartbeat.To) || replica.IsDivergent)
            return heartbeat;
        _dueAt[heartbeat.To] = now + (electionOptions.Heartbeat / 2);
        var applied = revisions.Newest;

        // A follower normally detects a forked log from the heartbeat's commit index and term, but that index is zero until the follower
        // has acknowledged an entry. In that case, add the term of the applied entry, so that the follower does not mistake a forked log
        // for a diverged state.
        if (heartbeat.CommitIndex == 0 && applied is not null && applied.Index >= core.Log.BaseIndex && applied.Index <= core.Log.LastIndex)
            applied = applied with { Term = core.Log.TermAt(applied.Index) };
        return heartbeat with { Applied = applied };
    }
}
