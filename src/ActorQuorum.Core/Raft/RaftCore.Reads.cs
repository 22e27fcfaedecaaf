using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft;

/// <content>Linearizable reads without log entries (ReadIndex): Raft §8 and dissertation §6.4.</content>
internal sealed partial class RaftCore
{
    private readonly List<long> _waitingReads = [];
    private ImmutableArray<long> _roundReads = [];
    private long _readRound;
    private long _readIndex;
    private TimeSpan _readRoundAt;
    private bool _isReadUrgent;

    /// <summary>
    /// Queues a read for the next heartbeat round. A read that can wait triggers a round only if no read round has started within the
    /// last heartbeat interval.
    /// </summary>
    private void OnRead(Read read)
    {
        if (Role != Role.Leader)
        {
            _effects.Refused.Add(new(read.RequestId));
            return;
        }

        _waitingReads.Add(read.RequestId);
        _isReadUrgent |= !read.CanWait || _now - _readRoundAt >= _options.Heartbeat;
    }

    /// <summary>
    /// Raft §8: a leader knows the commit index only after it has committed an entry in its own term. It must also confirm its
    /// leadership with heartbeats sent after the reads arrived. Reads that arrive during a round are batched into the next round.
    /// </summary>
    private void BeginReadRound()
    {
        if (Role != Role.Leader || !_isReadUrgent || !_roundReads.IsEmpty) return;
        if (_log.TermAt(CommitIndex) != Term) return;
        _roundReads = [.. _waitingReads];
        _waitingReads.Clear();
        (_readIndex, _readRoundAt, _isReadUrgent) = (CommitIndex, _now, false);
        BroadcastHeartbeat();
        _readRound = _round;
        ConfirmReads();
    }

    private void ConfirmReads()
    {
        if (_roundReads.IsEmpty || ConfirmedRound() < _readRound) return;
        _effects.Reads.Add(new(_readIndex, _roundReads));
        _roundReads = [];
    }

    /// <summary>Returns the latest heartbeat round that a quorum has acknowledged. Earlier rounds are implicitly confirmed.</summary>
    private long ConfirmedRound() =>
        _memberships.Latest.GetQuorumIndex(id =>
            id == Self ? _round : FindProgress(id) is { } follower && CountsForQuorum(follower) ? follower.ConfirmedRound : 0);

    private void RefuseReads()
    {
        foreach (var id in _waitingReads) _effects.Refused.Add(new(id));
        foreach (var id in _roundReads) _effects.Refused.Add(new(id));
        _waitingReads.Clear();
        _roundReads = [];
        _isReadUrgent = false;
    }
}
