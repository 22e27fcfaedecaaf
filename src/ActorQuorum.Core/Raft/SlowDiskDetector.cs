namespace ActorQuorum.Core.Raft;

/// <summary>The evidence for a slow disk: how long this member took to store an entry, and how long a quorum of the others took.</summary>
internal readonly record struct SlowWrite(TimeSpan Own, TimeSpan Quorum);

/// <summary>
/// Detects that the leader's disk is much slower than its followers' disks, so that <see cref="RaftCore"/> can transfer leadership. This is
/// not part of the Raft paper.
/// </summary>
/// <remarks>
/// Followers can commit an entry without their leader (dissertation §10.2.1), but the leader applies it only once its own copy is durable,
/// so clients wait for that lag. The detector times one write at a time, and adds up the lag of consecutive late writes. If all disks are
/// slow there is no lag, which is right because another leader would not help.
/// </remarks>
internal sealed class SlowDiskDetector
{
    /// <summary>A write counts as late only if it becomes durable at least this long after its commit.</summary>
    private static readonly TimeSpan s_minLag = TimeSpan.FromMilliseconds(200);

    /// <summary>A write is late only if it takes this many times as long as the quorum's.</summary>
    private const int MinRatio = 4;

    /// <summary>The leader transfers leadership once consecutive late writes have delayed its clients by this much in total.</summary>
    private static readonly TimeSpan s_maxTotalLag = TimeSpan.FromSeconds(3);

    /// <summary>A slow disk has recovered if it completes a fast write this long after its last slow one.</summary>
    private static readonly TimeSpan s_recoveryTime = TimeSpan.FromSeconds(10);

    private TimedWrite? _timed;
    private TimeSpan _totalLag;
    private TimeSpan _lastSlowAt;

    /// <summary>The write that showed this disk to be slow. It is null again once the disk has recovered, in any role.</summary>
    public SlowWrite? Slow { get; private set; }

    public void OnWriteBegun(long sequence, long lastIndex, TimeSpan now) => _timed ??= new(sequence, lastIndex, now, null);

    /// <summary>
    /// Records the commit of the timed write. Call this only on a leader, because a follower that catches up writes entries long after
    /// their commit.
    /// </summary>
    public void OnCommitted(long index, TimeSpan now)
    {
        if (_timed is { CommittedAt: null } write && write.LastIndex <= index) _timed = write with { CommittedAt = now };
    }

    /// <summary>
    /// Completes the timed write. A late write adds its lag to the total, and any other write resets the total. If the disk is already
    /// marked as slow, this also checks whether it has recovered.
    /// </summary>
    public void OnDurable(long sequence, TimeSpan now)
    {
        if (_timed is not { } write || write.Sequence > sequence) return;
        _timed = null;
        _totalLag = write.IsLate(now) ? _totalLag + write.GetLag(now) : TimeSpan.Zero;
        if (_totalLag >= s_maxTotalLag) MarkSlow(write, now);
        if (Slow is not { } slow) return;
        var own = now - write.BegunAt;
        if (own >= s_minLag && own >= slow.Quorum * MinRatio) _lastSlowAt = now;
        else if (now - _lastSlowAt >= s_recoveryTime) Slow = null;
    }

    /// <summary>Discards the measurements. Call this when they include a pause of the whole process or belong to an earlier term.</summary>
    public void Restart()
    {
        _timed = null;
        _totalLag = TimeSpan.Zero;
    }

    /// <summary>Returns true if the disk has delayed this leader's clients for so long that it should transfer leadership.</summary>
    public bool CheckLeader(TimeSpan now)
    {
        if (_timed is { } write && write.IsLate(now) && _totalLag + write.GetLag(now) >= s_maxTotalLag)
        {
            MarkSlow(write, now);
            return true;
        }

        return _totalLag >= s_maxTotalLag;
    }

    private void MarkSlow(TimedWrite write, TimeSpan now)
    {
        Slow ??= new(now - write.BegunAt, write.QuorumTime);
        _lastSlowAt = now;
    }

    /// <summary>
    /// The write being timed. Its quorum time runs from its start to its commit, and its lag from its commit to now. Both are zero until it
    /// is committed.
    /// </summary>
    private readonly record struct TimedWrite(long Sequence, long LastIndex, TimeSpan BegunAt, TimeSpan? CommittedAt)
    {
        public TimeSpan QuorumTime => (CommittedAt ?? BegunAt) - BegunAt;

        public TimeSpan GetLag(TimeSpan now) => now - (CommittedAt ?? now);

        public bool IsLate(TimeSpan now) => GetLag(now) >= s_minLag && now - BegunAt >= QuorumTime * MinRatio;
    }
}
