using ActorQuorum.Core.Raft.Turns;

namespace ActorQuorum.Core.Raft;

/// <content>
/// Detects that this member cannot do its job (docs/internals/protocols.md, "Members in trouble"). These checks are not part of the Raft
/// paper.
/// </content>
internal sealed partial class RaftCore
{
    /// <summary>How long a member waits for a write to complete before it considers its disk hung, in election timeouts.</summary>
    private const int HungDiskTimeouts = 5;

    /// <summary>
    /// How long a member must be in trouble before it gives up its data directory, in election timeouts. By then, a leader that needs
    /// this member for its quorum has stepped down.
    /// </summary>
    private const int ReplacementTimeouts = 4;

    /// <summary>The voters whose last answer to this candidate came from a copy, and whether an operator has confirmed it.</summary>
    private readonly SortedDictionary<MemberId, bool> _copies = [];

    private bool _hasLostEntries;
    private TimeSpan? _outdatedSince;
    private long _checkedTerm;

    /// <summary>Whether this member can be a <see cref="ReadWitness"/>. An old copy of a data directory may have an old term.</summary>
    public bool CanWitness => _checkedTerm == Term && CanVote && Trouble == MemberTrouble.None;

    /// <summary>Whether the member runs on a copy of its data directory, and has not caught up with a leader since.</summary>
    public bool IsCopy { get; private set; }

    public MemberTrouble Trouble =>
        _hasLostEntries ? MemberTrouble.LostEntries
        : IsIgnoredByLeader ? MemberTrouble.Superseded
        : IsDiskHung ? MemberTrouble.DiskHung
        : MemberTrouble.None;

    /// <summary>Set if this member has held up its clients as the leader, until its disk is fast again.</summary>
    public SlowWrite? SlowDisk => _diskPace.Slow;

    /// <summary>The highest incarnation of this member that the leader knows. A new data directory needs a higher one.</summary>
    public ulong KnownIncarnation { get; private set; }

    /// <summary>
    /// Whether the node should start again with an empty data directory. This needs a leader that has a quorum without this member.
    /// Otherwise the directory may be needed to recover the cluster.
    /// </summary>
    public bool NeedsNewDirectory =>
        Role == Role.Follower && HasActiveLeader && _leaderLastHeard - _outdatedSince >= _options.ElectionTimeout * ReplacementTimeouts;

    /// <summary>The first entry after a restored snapshot is the configuration, and the second one skips revisions.</summary>
    private bool IsFreshlyRestored => _options.IsSeededFromBackup && _log.LastIndex <= _seedIndex + 1;

    private bool IsIgnoredByLeader => KnownIncarnation > _options.Incarnation && Role == Role.Follower && HasActiveLeader;

    private bool IsDiskHung => _persistSequence > _durableSequence && _now - _diskLastHeard >= _options.ElectionTimeout * HungDiskTimeouts;

    /// <summary>
    /// Whether the votes are a majority only with a copy. An absent voter may then be the only one with an acknowledged entry. A majority
    /// of copies can elect only in a cluster that is moving.
    /// </summary>
    private bool DependsOnCopy()
    {
        if (!IsCopy && _copies.Count == 0) return false;
        var members = _memberships.Latest;
        return !members.IsQuorum(id => HasGranted(id) && !RunsOnUnconfirmedCopy(id))
            && !(_options.IsMoving && members.IsQuorum(id => HasGranted(id) && RunsOnCopy(id)))
            && !OtherVoters().All(HasGranted);
    }

    /// <summary>
    /// Returns the fence if this candidate may lack committed entries. Raft §5.4.3 rules that out only if every quorum includes a supporter
    /// that remembers what it has acknowledged, and neither a copy nor a freshly restored member does.
    /// </summary>
    private IRollbackFence? FindRollbackFence()
    {
        var mayLackEntries = IsFreshlyRestored || _memberships.Latest.IsQuorum(id => !HasGranted(id) || RunsOnCopy(id));
        return mayLackEntries ? _options.RollbackFence : null;
    }

    private bool HasGranted(MemberId id) => _votes.GetValueOrDefault(id);

    private bool RunsOnCopy(MemberId id) => id == Self ? IsCopy : _copies.ContainsKey(id);

    private bool RunsOnUnconfirmedCopy(MemberId id) => RunsOnCopy(id) && !(id == Self ? _options.IsCopyConfirmed : _copies[id]);

    /// <summary>
    /// A copy is complete if a running peer has seen no process between the one that closed its files and this one, as when an operator
    /// stops a member, moves its files to a new disk and starts it again.
    /// </summary>
    private void ConfirmMove(RequestVote request)
    {
        if (request.RestartId == _options.RestartId) IsCopy = false;
    }

    /// <summary>A committed entry of this term follows those of all earlier terms. <see cref="CheckDirectory"/> covers this term.</summary>
    private void ConfirmCopy()
    {
        if (IsCopy && (Role == Role.Leader || CanWitness) && !Leader.IsNone && HasCommittedInTerm && CommitIndex <= _log.DurableIndex)
            IsCopy = false;
    }

    /// <summary>
    /// Compares the data directory with what the leader knows of it. The commit index in a heartbeat never exceeds what this member
    /// has acknowledged, so a proven member must have that entry. If it does not, it may also have forgotten votes.
    /// </summary>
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
