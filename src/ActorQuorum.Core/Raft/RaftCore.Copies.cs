using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// The quorum rules for members that run on a copy of their data directory. They are not part of the Raft paper, and OwnDirectory explains
// why they are safe. A decision needs a quorum without copies, or all voters.
internal sealed partial class RaftCore
{
    private readonly OwnDirectory _directory;

    /// <summary>The last vote reply of each voter that runs on a copy.</summary>
    private readonly SortedDictionary<MemberId, RequestVoteReply> _copies = [];

    /// <inheritdoc cref="OwnDirectory.IsCopy"/>
    public bool IsCopy => _directory.IsCopy;

    /// <summary>Whether this member runs on a copy, and knows that the cluster has members which the copy lacks.</summary>
    public bool IsOutdatedCopy => IsCopy && _directory.IsOutdated(Membership);

    /// <summary>
    /// Where this member last elected itself on a copy, or null. The node must store a new value before it persists the turn's effects.
    /// </summary>
    public HistoryBranch? Branch { get; private set; }

    private bool IsSoleVoter => Membership is { IsJoint: false, Voters: [var voter] } && voter.Id == Self;

    /// <summary>
    /// Whether this member is the only voter according to a copy. No other voter can then tell it what it has forgotten, so it listens for
    /// members that were added since, and asks its learners, which may have been promoted since.
    /// </summary>
    private bool IsSoleVoterOnCopy => _directory.IsUnconfirmedCopy && IsSoleVoter;

    /// <summary>
    /// Whether the message comes from members of this cluster that continued beyond the copy on which this member has elected itself. The
    /// node must then stop for good.
    /// </summary>
    public bool IsFromMissedHistory(RaftMessage message) =>
        Branch is { } branch && message.To == Self && branch.IsContradictedBy(message)
        && !(message is Heartbeat heartbeat && HasOtherInitialMembers(heartbeat.Founding));

    /// <summary>
    /// Whether the election must not succeed yet, because it relies on a copy, which may have forgotten an acknowledged entry that only an
    /// absent member still has.
    /// </summary>
    private bool DependsOnCopy()
    {
        if (!IsCopy && _copies.Count == 0) return false;
        if (Membership.IsQuorum(id => HasGranted(id) && !RunsOnUnconfirmedCopy(id))) return false;
        if (Role == Role.PreCandidate && IsSoleVoterOnCopy) return IsOutdatedCopy || !Others().All(HasGranted);
        return !OtherVoters().All(HasGranted);
    }

    /// <summary>
    /// Returns the <see cref="IRollbackFence"/>, which makes a new leader skip the terms and revisions that lost entries may have used, if
    /// this candidate may lack committed entries. Otherwise returns null.
    /// </summary>
    /// <remarks>
    /// Leader completeness (Raft §5.4.3) relies on every quorum containing a supporter that remembers what it has acknowledged. That fails
    /// after a restore from a backup, or if copies and non-supporters together form a majority. During joint consensus, a majority of one
    /// configuration is enough, because a forgotten history may have continued in that configuration alone.
    /// </remarks>
    private IRollbackFence? FindRollbackFence()
    {
        var mayLackEntries = IsFreshlyRestored || Membership.IsDenied(id => !HasGranted(id) || RunsOnCopy(id));
        return mayLackEntries ? _options.RollbackFence : null;
    }

    /// <summary>
    /// Whether the cluster was restored from a backup and has not yet skipped the revisions that the lost history may have used. The backup
    /// ends at <see cref="_seedIndex"/>. The next entry is the configuration, and the one after it is the command that skips revisions.
    /// </summary>
    private bool IsFreshlyRestored => _options.IsSeededFromBackup && _log.LastIndex <= _seedIndex + 1;

    private bool RunsOnCopy(MemberId id) => id == Self ? IsCopy : _copies.ContainsKey(id);

    private bool RunsOnUnconfirmedCopy(MemberId id) =>
        id == Self ? _directory.IsUnconfirmedCopy : _copies.GetValueOrDefault(id)?.IsCopy == true;

    /// <summary>Makes the new leader's first entry the one with which the copies that voted for it catch up.</summary>
    private void TrackCopiesThatVoted()
    {
        foreach (var follower in _followers)
            if (_copies.GetValueOrDefault(follower.Id) is { IsGranted: true, CopyId: not 0 } vote && HasGranted(follower.Id))
                follower.Copy = new(vote.CopyId, _log.LastIndex + 1, HasVoted: true);
    }

    /// <summary>
    /// Starts over with a follower whose reply comes from another start on a copy than its earlier replies, so that the leader neither
    /// relies on what the follower has forgotten, nor counts what a copy has acknowledged.
    /// </summary>
    private void TrackCopy(Progress follower, ulong copyId)
    {
        if (copyId == (follower.Copy?.Id ?? 0)) return;
        if (copyId != 0 || IsCatchingUpOnCopy(follower)) follower.Forget(_log.LastIndex);
        follower.Copy = copyId == 0 ? null : new(copyId, AppendOwn(EntryKind.Noop, ReadOnlyMemory<byte>.Empty).Index, HasVoted: false);
    }

    private bool IsCatchingUpOnCopy(Progress follower) =>
        follower.Copy is { } copy && Math.Min(follower.MatchIndex, CommitIndex) < copy.Index;

    /// <summary>Returns the progress of a follower that counts toward a decision by all voters, or null.</summary>
    private Progress? FindCountedAmongAll(MemberId id) =>
        FindProgress(id) is { } follower && IsProven(follower) && (!IsCatchingUpOnCopy(follower) || follower.Copy!.HasVoted)
            ? follower
            : null;

    /// <summary>Returns the last entry that all voters have stored, or zero if no copy makes that index matter.</summary>
    private long GetIndexOfAllVoters()
    {
        if (!IsCopy && Array.TrueForAll(_followers, static follower => follower.Copy is null)) return 0;
        return OtherVoters().Select(id => FindCountedAmongAll(id)?.MatchIndex ?? 0).Append(_log.DurableIndex).Min();
    }

    private bool AreAllVotersReachable() => OtherVoters().All(id => FindCountedAmongAll(id) is { } follower && IsReachable(follower));

    /// <summary>
    /// Stops treating the data directory as a copy once it durably has a committed entry of the current term, which follows all committed
    /// entries of earlier terms. That suffices for a leader, which appended the entry itself, and for a copy that an operator has
    /// confirmed. Any other copy waits for the leader's word (<see cref="Heartbeat.CaughtUpCopyId"/>).
    /// </summary>
    private void ConfirmCopy()
    {
        if (!IsCopy || Leader.IsNone || (Role != Role.Leader && !CanWitness)) return;
        if (_log.TermAt(Math.Min(CommitIndex, _log.DurableIndex)) == Term) _directory.OnCaughtUp();
    }
}
