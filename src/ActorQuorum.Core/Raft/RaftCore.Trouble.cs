using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Handles storage faults that the Raft paper rules out. (1) A hung disk, which is reported to the leader. (2) An outdated data directory,
// which lacks an entry that this member has acknowledged, or has been superseded by a newer directory (a higher "incarnation"). The
// leader's heartbeats reveal both. The member then stops taking part, and eventually starts over with an empty directory. (3) A "copy": a
// data directory that was copied, for example from a volume snapshot, and may or may not lack acknowledged entries. Until the member has
// caught up with a leader, its vote normally cannot decide an election.
internal sealed partial class RaftCore
{
    /// <summary>How long a member waits for a write to complete before it considers its disk hung, in election timeouts.</summary>
    private const int HungDiskTimeouts = 5;

    /// <summary>
    /// How long a data directory must be outdated before the member discards it, in election timeouts. By then, a leader that needs this
    /// member for its quorum has stepped down.
    /// </summary>
    private const int ReplacementTimeouts = 4;

    /// <summary>
    /// The voters whose last vote reply came from a copied data directory. The value is whether an operator has confirmed that copy.
    /// </summary>
    private readonly SortedDictionary<MemberId, bool> _copies = [];

    private bool _hasLostEntries;
    private TimeSpan? _outdatedSince;

    /// <summary>The last term in which a heartbeat was compared with the data directory.</summary>
    private long _checkedTerm;

    /// <summary>
    /// Whether a leader may count a read that this follower forwards as a confirmation of its term, in place of a heartbeat reply
    /// (<see cref="ReadWitness"/>). A heartbeat of this term must have validated the data directory first, because a directory restored
    /// from an earlier time may have an old term.
    /// </summary>
    public bool CanWitness => _checkedTerm == Term && CanVote && HealthIssue == MemberHealthIssue.None;

    /// <summary>Whether the member runs on a copy of its data directory, and has not caught up with a leader since.</summary>
    public bool IsCopy { get; private set; }

    public MemberHealthIssue HealthIssue =>
        _hasLostEntries ? MemberHealthIssue.LostEntries
        : IsIgnoredByLeader ? MemberHealthIssue.Superseded
        : IsDiskHung ? MemberHealthIssue.DiskHung
        : MemberHealthIssue.None;

    /// <summary>
    /// The slow write with which this member delayed its clients as the leader, or null if its disk is fast or has recovered.
    /// </summary>
    public SlowWrite? SlowDisk => _slowDiskDetector.Slow;

    /// <summary>The highest incarnation of this member that the leader knows. A new data directory needs a higher one.</summary>
    public ulong KnownIncarnation { get; private set; }

    /// <summary>
    /// Whether the node should start again with an empty data directory. This needs a leader that has a quorum without this member.
    /// Otherwise the directory may be needed to recover the cluster.
    /// </summary>
    public bool NeedsNewDirectory =>
        Role == Role.Follower && HasActiveLeader && _leaderLastHeard - _outdatedSince >= _options.ElectionTimeout * ReplacementTimeouts;

    /// <summary>
    /// Whether the cluster was restored from a backup and has not yet skipped the revisions that the lost history may have used. The backup
    /// ends at <see cref="_seedIndex"/>. The next entry is the configuration, and the one after it is the command that skips revisions.
    /// </summary>
    private bool IsFreshlyRestored => _options.IsSeededFromBackup && _log.LastIndex <= _seedIndex + 1;

    /// <summary>Whether the leader knows a newer data directory of this member, and so ignores this one.</summary>
    private bool IsIgnoredByLeader => KnownIncarnation > _options.Incarnation && Role == Role.Follower && HasActiveLeader;

    private bool IsDiskHung => _persistSequence > _durableSequence && _now - _diskLastHeard >= _options.ElectionTimeout * HungDiskTimeouts;

    /// <summary>
    /// Whether the election must not succeed yet, because it relies on a copy, which may have forgotten an acknowledged entry that only an
    /// absent voter still has. The election succeeds if the supporters are a majority even without the copies that no operator has
    /// confirmed, or if all voters support the candidate.
    /// </summary>
    private bool DependsOnCopy()
    {
        if (!IsCopy && _copies.Count == 0) return false;
        return !Membership.IsQuorum(id => HasGranted(id) && !RunsOnUnconfirmedCopy(id)) && !OtherVoters().All(HasGranted);
    }

    /// <summary>
    /// Returns the <see cref="IRollbackFence"/>, which makes a new leader skip the terms and revisions that lost entries may have used, if
    /// this candidate may lack committed entries. Otherwise returns null.
    /// </summary>
    /// <remarks>
    /// Leader completeness (Raft §5.4.3) relies on every quorum containing a supporter that remembers what it has acknowledged. That fails
    /// after a restore from a backup, or if copies and non-supporters together form a quorum.
    /// </remarks>
    private IRollbackFence? FindRollbackFence()
    {
        var mayLackEntries = IsFreshlyRestored || Membership.IsQuorum(id => !HasGranted(id) || RunsOnCopy(id));
        return mayLackEntries ? _options.RollbackFence : null;
    }

    private bool HasGranted(MemberId id) => _votes.GetValueOrDefault(id);

    private bool RunsOnCopy(MemberId id) => id == Self ? IsCopy : _copies.ContainsKey(id);

    private bool RunsOnUnconfirmedCopy(MemberId id) => RunsOnCopy(id) && !(id == Self ? _options.IsCopyConfirmed : _copies[id]);

    /// <summary>
    /// Stops treating the data directory as a copy once it durably has a committed entry of the current term, which follows all committed
    /// entries of earlier terms. <see cref="CheckDirectory"/> detects entries missing from the current term.
    /// </summary>
    private void ConfirmCopy()
    {
        if (IsCopy && (Role == Role.Leader || CanWitness) && !Leader.IsNone && HasCommittedInTerm && CommitIndex <= _log.DurableIndex)
            IsCopy = false;
    }

    /// <summary>
    /// Compares the data directory with what the leader knows of it. The commit index in a heartbeat never exceeds what this member has
    /// acknowledged, so a voting member must have that entry. If it does not, it may also have forgotten votes.
    /// </summary>
    /// <param name="heartbeat">The leader's heartbeat. A commit term of zero means unknown, so only the index is compared.</param>
    /// <param name="hadLeader">
    /// Whether this leader was already active. If not, the wait before discarding an outdated directory starts again.
    /// </param>
    private void CheckDirectory(Heartbeat heartbeat, bool hadLeader)
    {
        var hasEntry = heartbeat.CommitTerm == 0
            ? heartbeat.CommitIndex <= _log.LastIndex
            : _log.Matches(heartbeat.CommitIndex, heartbeat.CommitTerm);
        _checkedTerm = Term;
        KnownIncarnation = heartbeat.KnownIncarnation;
        _hasLostEntries |= CanVote && !hasEntry && !IsIgnoredByLeader;
        _outdatedSince = !_hasLostEntries && !IsIgnoredByLeader ? null : hadLeader ? _outdatedSince ?? _now : _now;
    }
}
