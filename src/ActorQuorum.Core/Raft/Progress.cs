using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

/// <summary>
/// The leader's view of one follower's progress (Raft figure 2: nextIndex and matchIndex), including in-flight messages. As in etcd, the
/// leader is in one of three states per follower: probing for the point where the logs match, streaming entries, or sending a snapshot.
/// </summary>
internal sealed class Progress(MemberId id, long session, long nextIndex, TimeSpan now)
{
    /// <summary>The last index of each unacknowledged AppendEntries.</summary>
    private readonly Queue<long> _inFlight = new();

    /// <summary>
    /// The index that completes the current catch-up round. A round replicates all entries that were in the log when the round began, and
    /// its duration shows whether the follower keeps up (see <see cref="HasCaughtUp"/>).
    /// </summary>
    private long _roundEnd;
    private TimeSpan _roundBegan = now;

    /// <summary>How long the previous catch-up round took.</summary>
    private TimeSpan _lastRound = TimeSpan.MaxValue;

    public MemberId Id { get; } = id;

    /// <summary>Supplies the entries to send, from memory or from the disk.</summary>
    public LogCursor Cursor { get; } = new(id);

    /// <summary>
    /// The index of the log entry that added the follower to the cluster. A member that is removed and added again has a new session, and
    /// gets a new instance of this class.
    /// </summary>
    public long Session { get; } = session;

    /// <summary>The follower's addresses, which are still needed after it was removed from the configuration.</summary>
    public MemberContact Contact { get; init; } = MemberContact.Unknown;

    /// <summary>The index of the entry that removed the follower; zero while it is a member.</summary>
    public long RemovalIndex { get; private set; }

    /// <summary>When the leader stops trying to notify the follower of its removal.</summary>
    public TimeSpan RemovalDeadline { get; private set; }

    /// <summary>
    /// The number that identifies the follower's data directory (<see cref="Voter.Incarnation"/>); zero before its first reply.
    /// </summary>
    public ulong Incarnation { get; private set; }

    /// <summary>Whether the follower reports that it counts for quorums.</summary>
    public bool CanVote { get; set; }

    /// <summary>Null unless the follower reports that it runs on a copied data directory.</summary>
    public FollowerCopy? Copy { get; set; }

    /// <summary>The last index that is durable on the follower and matches this log.</summary>
    public long MatchIndex { get; private set; }

    public long NextIndex { get; private set; } = nextIndex;

    /// <summary>The commit index that the follower learns from the last message to it.</summary>
    public long SentCommitIndex { get; set; }

    /// <summary>The <see cref="AppendEntriesReply.DeclinesCommitNotice"/> of the follower's last acknowledgement.</summary>
    public bool DeclinesCommitNotice { get; set; }

    /// <summary>Whether the leader is still searching for the point where the logs match, one message at a time.</summary>
    public bool IsProbing { get; private set; } = true;

    public bool IsProbeInFlight { get; set; }

    /// <summary>
    /// Whether a probe with large entries was sent at <see cref="NextIndex"/> and may still be in flight. Further probes are then sent
    /// without entries, so that copies of those entries do not pile up on a slow link.
    /// </summary>
    public bool HasLargeProbe { get; set; }

    /// <summary>Whether a snapshot is being sent or installed. In this state, the leader sends heartbeats but no entries.</summary>
    public bool IsSnapshotting { get; private set; }

    /// <summary>Whether the snapshot has been sent in full and the leader is waiting for the follower to install it.</summary>
    public bool IsSnapshotSent { get; private set; }

    /// <summary>A lower bound for the snapshot's last index. The leader retains the entries after it.</summary>
    public long SnapshotIndex { get; private set; }

    /// <summary>Whether the follower needed a snapshot and has not caught up with the log since.</summary>
    public bool IsCatchingUp { get; private set; }

    /// <summary>
    /// Whether the follower installed a snapshot but needs another, because the entries that follow it were compacted in the meantime.
    /// </summary>
    public bool OutgrewRetention { get; private set; }

    public TimeSpan InstallDeadline { get; private set; } = TimeSpan.MaxValue;

    /// <summary>The earliest time to retry after a failed snapshot.</summary>
    public TimeSpan SnapshotRetryAt { get; private set; }

    /// <summary>The number of consecutive failures to send a snapshot.</summary>
    public int SnapshotFailures { get; private set; }

    /// <summary>The latest heartbeat round that the follower has acknowledged, for ReadIndex. It is unrelated to catch-up rounds.</summary>
    public long ConfirmedRound { get; private set; }

    /// <summary>Whether the follower was part of the quorum that confirmed the last round of reads.</summary>
    public bool HasConfirmedLastReads { get; set; }

    public TimeSpan LastHeard { get; set; } = now;

    /// <summary>The follower's last reply to a heartbeat; null before the first.</summary>
    public HeartbeatReply? LastReply { get; set; }

    /// <summary>
    /// The follower's priority as a future leader, from its last heartbeat reply. A reply without a <see cref="Candidacy"/> (the follower's
    /// report on its suitability) means the default priority. -1 if the follower has not replied yet or is too unhealthy to lead.
    /// </summary>
    public int Priority => LastReply is { HealthIssue: MemberHealthIssue.None, Candidacy: null or { IsFit: true } } reply
        ? reply.Candidacy?.Priority ?? Candidacy.DefaultPriority
        : -1;

    /// <summary>
    /// When the leader began waiting for progress. It is reset when the match index advances, when entries are sent with none
    /// in flight, and when the leader sends an empty AppendEntries to check the follower's position.
    /// </summary>
    public TimeSpan LastAdvance { get; set; } = now;

    public int InFlightCount => _inFlight.Count;

    /// <summary>
    /// Resets the progress when the follower replies with a new incarnation, because the entries in its old data directory are lost.
    /// </summary>
    public void ResetIncarnation(ulong incarnation, long lastIndex)
    {
        var isFirstReply = Incarnation == 0;
        Incarnation = incarnation;
        if (!isFirstReply) Forget(lastIndex);
    }

    /// <summary>Discards what the follower has acknowledged, and probes it from the end of the leader's log.</summary>
    public void Forget(long lastIndex)
    {
        CanVote = false;
        MatchIndex = SentCommitIndex = 0;
        NextIndex = lastIndex + 1;
        ConfirmedRound = 0;
        IsSnapshotting = IsCatchingUp = false;
        SnapshotIndex = SnapshotFailures = 0;
        _roundEnd = lastIndex;
        _lastRound = TimeSpan.MaxValue;
        Probe();
    }

    public void RecordSent(long lastIndex, TimeSpan now)
    {
        if (_inFlight.Count == 0) LastAdvance = now;
        NextIndex = lastIndex + 1;
        _inFlight.Enqueue(lastIndex);
    }

    /// <summary>
    /// Records that the follower has all entries up to <paramref name="index"/>. The leader's log ends at <paramref name="lastIndex"/>.
    /// </summary>
    public void RecordMatch(long index, long lastIndex, TimeSpan now)
    {
        if (index > MatchIndex)
        {
            MatchIndex = index;
            LastAdvance = now;
        }

        MeasureRound(lastIndex, now);
        if (IsSnapshotting && MatchIndex < SnapshotIndex) return;
        IsSnapshotting = false;

        // While probing, only the probe was sent, so all later entries must still be sent.
        NextIndex = IsProbing ? MatchIndex + 1 : Math.Max(NextIndex, MatchIndex + 1);
        while (_inFlight.TryPeek(out var last) && last <= MatchIndex) _inFlight.Dequeue();
        IsProbing = false;
        IsProbeInFlight = false;
    }

    /// <summary>Moves back to <paramref name="nextIndex"/>, but not before entries that the follower is known to have.</summary>
    public void BackOff(long nextIndex)
    {
        NextIndex = Math.Max(MatchIndex + 1, nextIndex);
        Probe();
    }

    /// <summary>Records that the follower needs a snapshot that covers at least <paramref name="index"/>.</summary>
    public void BeginSnapshot(long index)
    {
        Probe();
        OutgrewRetention = IsCatchingUp && MatchIndex >= SnapshotIndex;
        IsSnapshotting = IsCatchingUp = true;
        IsSnapshotSent = false;
        SnapshotIndex = index;
        InstallDeadline = TimeSpan.MaxValue;
    }

    public void SnapshotSent(long index, TimeSpan deadline)
    {
        IsSnapshotSent = true;
        SnapshotFailures = 0;
        SnapshotIndex = index;
        InstallDeadline = deadline;
    }

    public void SnapshotFailed() => SnapshotFailures++;

    /// <summary>
    /// Stops waiting for a snapshot that failed or was not installed in time. The leader probes the follower again, in case the snapshot
    /// was installed but the reply was lost. No new snapshot is sent before <paramref name="retryAt"/>.
    /// </summary>
    public void EndSnapshot(TimeSpan retryAt)
    {
        IsSnapshotting = false;
        SnapshotRetryAt = retryAt;
        NextIndex = Math.Max(MatchIndex, SnapshotIndex) + 1;
        Probe();
    }

    /// <summary>
    /// Records that the follower has caught up after a snapshot, so that the leader no longer retains extra entries for it.
    /// </summary>
    public void MarkCaughtUp() => IsCatchingUp = false;

    public void MarkRemoved(long index, TimeSpan deadline)
    {
        if (RemovalIndex > 0) return;
        RemovalIndex = index;
        RemovalDeadline = deadline;
    }

    /// <summary>
    /// Whether the follower has all entries, or both its previous and current catch-up rounds have taken less than an election timeout.
    /// A round replicates all entries that were in the log when the round began (dissertation §4.2.1).
    /// </summary>
    public bool HasCaughtUp(long lastIndex, TimeSpan now, TimeSpan electionTimeout) =>
        MatchIndex >= lastIndex || (_lastRound < electionTimeout && now - _roundBegan < electionTimeout);

    public void ConfirmRound(long round) => ConfirmedRound = Math.Max(ConfirmedRound, round);

    /// <summary>
    /// Completes the catch-up round if the follower has reached its end, and begins the next. The very first round has no end index, so its
    /// duration does not count.
    /// </summary>
    private void MeasureRound(long lastIndex, TimeSpan now)
    {
        if (MatchIndex < _roundEnd) return;
        _lastRound = _roundEnd == 0 ? TimeSpan.MaxValue : now - _roundBegan;
        _roundEnd = lastIndex;
        _roundBegan = now;
    }

    private void Probe()
    {
        IsProbing = true;
        HasLargeProbe = false;
        IsProbeInFlight = false;
        _inFlight.Clear();
    }
}
