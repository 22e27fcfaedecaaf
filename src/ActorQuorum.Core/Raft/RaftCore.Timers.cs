namespace ActorQuorum.Core.Raft;

// The election, heartbeat and quorum timers. The core has no clock, so each timer is a deadline that is checked on every Tick input.
internal sealed partial class RaftCore
{
    private TimeSpan _electionDeadline;
    private TimeSpan _heartbeatDeadline;
    private TimeSpan _quorumDeadline;

    /// <summary>When a member that cannot vote yet next announces its data directory to the others.</summary>
    private TimeSpan _introductionDeadline;

    /// <summary>The end of the grace period after the last process pause.</summary>
    private TimeSpan _graceEnd;

    /// <summary>The earliest time at which another pause gets a grace period.</summary>
    private TimeSpan _nextGrace;
    private bool _wasLastTickLate;

    /// <summary>When a leader sends its next heartbeat, or another member starts an election.</summary>
    public TimeSpan NextDeadline => Role == Role.Leader ? _heartbeatDeadline : _electionDeadline;

    /// <summary>The longest normal gap between two ticks. A longer gap means that the process was paused.</summary>
    private TimeSpan PauseTolerance => _options.ElectionTimeout / 2;

    /// <summary>Whether this process was paused so recently that replies from other members may still be unread.</summary>
    private bool WasRecentlyPaused => _now < _graceEnd || _now - _lastTick > PauseTolerance;

    /// <summary>
    /// Checks all deadlines. In any role, a member also keeps announcing its data directory until the cluster has recorded ("bound") it.
    /// </summary>
    private void OnTick()
    {
        ExtendDeadlinesAfterPause();
        _lastTick = _now;
        if (Role == Role.Leader)
        {
            CheckQuorum();
            CheckDisk();
            CheckTransfer();
            if (Role == Role.Leader && _now >= _heartbeatDeadline) ScheduleNextHeartbeat();
        }
        else if (_now >= _electionDeadline)
        {
            OnElectionDeadline();
        }

        if ((!CanVote || IsUnbound) && _now >= _introductionDeadline) Introduce();
    }

    /// <summary>
    /// Sends the heartbeat that is due. If reads are waiting, their ReadIndex round serves as that heartbeat. The next heartbeat is
    /// scheduled from the previous deadline rather than from the current time, or each interval would be up to one tick too long.
    /// </summary>
    private void ScheduleNextHeartbeat()
    {
        var (next, round) = (_heartbeatDeadline + _options.Heartbeat, _round);
        if (!_isReadUrgent && _waitingReads.Count > 0)
        {
            _isReadUrgent = true;
            BeginReadRound();
        }

        if (_round == round) BroadcastHeartbeat();
        if (next > _now) _heartbeatDeadline = next;
    }

    /// <summary>
    /// Grants a grace period after the process was paused. The node has not read the messages that arrived during the pause, so it
    /// must not start an election or step down yet. Consecutive late ticks or frequent pauses indicate a slow process and get no
    /// extension. Otherwise a slow node would never start an election or step down.
    /// </summary>
    private void ExtendDeadlinesAfterPause()
    {
        var isLate = _now - _lastTick > PauseTolerance;
        var isPause = isLate && !_wasLastTickLate;
        _wasLastTickLate = isLate;
        if (!isPause || _now < _nextGrace) return;
        _nextGrace = _now + _options.ElectionTimeout * 2;
        _graceEnd = _now + _options.ElectionTimeout;
        _electionDeadline = TimeSpan.Max(_electionDeadline, _graceEnd);
        _quorumDeadline = TimeSpan.Max(_quorumDeadline, _graceEnd);

        // Do not count the pause toward the timeout for a hung disk.
        if (_diskLastHeard <= _lastTick) _diskLastHeard += _now - _lastTick;
    }

    /// <summary>Raft §5.2: deadlines are random, so that votes are rarely split.</summary>
    private void ResetElectionDeadline() =>
        _electionDeadline = _now + _random.Between(_options.ElectionTimeout, _options.ElectionTimeout * 2);

    private void OnElectionDeadline()
    {
        if (IsSoleVoterOnCopy && _now < _directory.Listen(_now))
        {
            _electionDeadline = _directory.Listen(_now);
            ForgetLeader();
            return;
        }

        ResetElectionDeadline();

        // Vote requests are not sent until the new term is durable. Starting another election before then would only burden a slow disk.
        if (CanVote && IsStateDurable && CanCampaign) BeginOrSkipElection();
        else if (!CanVote || !CanCampaign) ForgetLeader();
    }

    /// <summary>Starts an election, unless this member's slow disk or priority 0 makes it leave this one to the others.</summary>
    private void BeginOrSkipElection()
    {
        if (_candidacy.SkipDeadline(isSlow: SlowDisk is not null)) ForgetLeader();
        else BeginPreVote();
    }
}
