using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Linearizable reads without log entries (ReadIndex: Raft §8, dissertation §6.4). The leader records its commit index, confirms with a
// round of heartbeats that it is still the leader, and then returns that index. The caller serves the read once it has applied the index.
// All waiting reads share one round.
internal sealed partial class RaftCore
{
    private readonly List<long> _waitingReads = [];

    /// <summary>The request IDs of the reads that the round in progress will confirm. Empty if no round is in progress.</summary>
    private ImmutableArray<long> _roundReads = [];

    /// <summary>The number of the heartbeat round that a quorum must acknowledge to confirm <see cref="_roundReads"/>.</summary>
    private long _readRound;
    private long _readIndex;
    private TimeSpan _readRoundAt;
    private TimeSpan _nextFullReadRound;

    /// <summary>Whether a waiting read needs its own round, instead of waiting for the next regular heartbeat.</summary>
    private bool _isReadUrgent;

    /// <summary>
    /// Queues a read for the next heartbeat round, unless the leader and the follower that forwarded the read (the witness) already form a
    /// quorum. A read normally triggers a round immediately. A low-priority read (<c>CanWait</c>) does so only if no read round has started
    /// within the last heartbeat interval, and otherwise waits for the next regular heartbeat.
    /// </summary>
    private void OnRead(Read read)
    {
        if (Role != Role.Leader)
        {
            _effects.Refused.Add(new(read.RequestId));
            return;
        }

        if (read.Witness is { } witness && HasCommittedInTerm && IsQuorumWith(witness))
        {
            _effects.Reads.Add(new(CommitIndex, [read.RequestId]));
            return;
        }

        _waitingReads.Add(read.RequestId);
        _isReadUrgent |= !read.CanWait || _now - _readRoundAt >= _options.Heartbeat;
    }

    /// <summary>
    /// Whether the leader and the follower that forwarded a read form a quorum. Dissertation §6.4 needs a quorum that was still in this
    /// term after the read began, and the forwarded read carries the follower's term, just as a heartbeat reply would. With three voters,
    /// such a read therefore needs no round.
    /// </summary>
    private bool IsQuorumWith(ReadWitness witness) =>
        witness.Term == Term && FindCounted(witness.Member)?.Incarnation == witness.Incarnation
        && Membership.IsQuorum(id => id == Self || id == witness.Member);

    /// <summary>
    /// Raft §8: a leader knows the commit index only after it has committed an entry in its own term. It must also confirm its
    /// leadership with heartbeats sent after the reads arrived. Reads that arrive during a round are batched into the next round.
    /// </summary>
    private void BeginReadRound()
    {
        if (Role != Role.Leader || !_isReadUrgent || !_roundReads.IsEmpty) return;
        if (!HasCommittedInTerm) return;
        _roundReads = [.. _waitingReads];
        _waitingReads.Clear();
        (_readIndex, _readRoundAt, _isReadUrgent) = (CommitIndex, _now, false);
        SendReadRound();
        _readRound = _round;
        ConfirmReads();
    }

    /// <summary>
    /// Sends the heartbeats of a read round. A quorum is enough, so most rounds go only to the followers that confirmed the previous round.
    /// Once per heartbeat interval, a round goes to all followers, so that the fastest are chosen again. If a chosen follower is silent,
    /// the next regular heartbeat confirms the reads.
    /// </summary>
    private void SendReadRound()
    {
        if (_now >= _nextFullReadRound || _now >= _heartbeatDeadline || !Membership.IsQuorum(ConfirmsReads))
        {
            _nextFullReadRound = _now + _options.Heartbeat;
            BroadcastHeartbeat();
            return;
        }

        _round++;
        foreach (var follower in _followers)
            if (follower.HasConfirmedLastReads)
                SendHeartbeat(follower, _round);
    }

    /// <summary>Whether a member is among those that confirmed the previous read round, counting the leader itself.</summary>
    /// <remarks>The delegate is cached, which saves an allocation for every round.</remarks>
    private Func<MemberId, bool> ConfirmsReads => field ??= id => id == Self || FindCounted(id) is { HasConfirmedLastReads: true };

    /// <summary>Sends a round to all followers if the round in progress relied on a follower whose connection was lost.</summary>
    private void AskOthersToConfirmReads(Progress lost)
    {
        if (lost.HasConfirmedLastReads && !_roundReads.IsEmpty) BroadcastHeartbeat();
        lost.HasConfirmedLastReads = false;
    }

    private void ConfirmReads()
    {
        if (_roundReads.IsEmpty || ConfirmedRound() < _readRound) return;
        _effects.Reads.Add(new(_readIndex, _roundReads));
        _roundReads = [];
        foreach (var follower in _followers) follower.HasConfirmedLastReads = follower.ConfirmedRound >= _readRound;
    }

    /// <summary>Returns the latest heartbeat round that a quorum has acknowledged. Earlier rounds are implicitly confirmed.</summary>
    private long ConfirmedRound() => Membership.GetQuorumIndex(id => id == Self ? _round : FindCounted(id)?.ConfirmedRound ?? 0);

    private void RejectReads()
    {
        foreach (var id in _waitingReads) _effects.Refused.Add(new(id));
        foreach (var id in _roundReads) _effects.Refused.Add(new(id));
        _waitingReads.Clear();
        _roundReads = [];
        _isReadUrgent = false;
    }
}
