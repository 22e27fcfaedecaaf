using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Handles storage faults that the Raft paper rules out. (1) A hung disk, which is reported to the leader. (2) An outdated data directory,
// which lacks an entry that this member has acknowledged, or has been superseded by a newer directory (a higher "incarnation"). The
// leader's heartbeats reveal both. The member then stops taking part, and eventually starts over with an empty directory.
internal sealed partial class RaftCore
{
    /// <summary>How long a member waits for a write to complete before it considers its disk hung, in election timeouts.</summary>
    private const int HungDiskTimeouts = 5;

    /// <summary>
    /// How long a data directory must be outdated before the member discards it, in election timeouts. By then, a leader that needs this
    /// member for its quorum has stepped down.
    /// </summary>
    private const int ReplacementTimeouts = 4;

    private bool _hasLostEntries;
    private TimeSpan? _outdatedSince;

    /// <summary>The last term in which a heartbeat was compared with the data directory.</summary>
    private long _checkedTerm;

    /// <summary>
    /// Whether a leader may count a read that this follower forwards as a confirmation of its term, in place of a heartbeat reply
    /// (<see cref="ReadWitness"/>). A heartbeat of this term must have validated the data directory first, because a directory restored
    /// from an earlier time may have an old term.
    /// </summary>
    public bool CanWitness => _checkedTerm == Term && CanVote && !_directory.IsUnconfirmedCopy && HealthIssue == MemberHealthIssue.None;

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

    /// <summary>Whether the leader knows a newer data directory of this member, and so ignores this one.</summary>
    private bool IsIgnoredByLeader => KnownIncarnation > _options.Incarnation && Role == Role.Follower && HasActiveLeader;

    private bool IsDiskHung => _persistSequence > _durableSequence && _now - _diskLastHeard >= _options.ElectionTimeout * HungDiskTimeouts;

    /// <summary>
    /// Compares the data directory with what the leader knows of it. The commit index in a heartbeat never exceeds what this member has
    /// acknowledged, so a voting member must have that entry. If it does not, it may also have forgotten votes.
    /// </summary>
    /// <param name="heartbeat">The leader's heartbeat. A commit term of zero means unknown, so only the index is compared.</param>
    private void CheckDirectory(Heartbeat heartbeat)
    {
        var hasEntry = heartbeat.CommitTerm == 0
            ? heartbeat.CommitIndex <= _log.LastIndex
            : _log.Matches(heartbeat.CommitIndex, heartbeat.CommitTerm);
        _checkedTerm = Term;
        KnownIncarnation = heartbeat.KnownIncarnation;
        if (heartbeat.CaughtUpCopyId != 0 && heartbeat.CaughtUpCopyId == _directory.CopyId) _directory.OnCaughtUp();

        // A copy counts for no quorum anyway, and the leader sends it the entries again as soon as it has a reply. Only a leader of the
        // previous release keeps expecting them, and the copy then starts over like any other outdated directory.
        var lacksEntry = CanVote && !hasEntry && !IsIgnoredByLeader;
        _hasLostEntries |= lacksEntry && !_directory.IsUnconfirmedCopy;
        var isOutdated = lacksEntry || _hasLostEntries || IsIgnoredByLeader;
        _outdatedSince = isOutdated ? _outdatedSince ?? _now : null;
    }
}
