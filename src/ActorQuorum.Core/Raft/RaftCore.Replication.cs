using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Core.Raft;

// Log replication (Raft §5.3) on both the leader and the follower, with batching, pipelining, a flow-control window and fast backtracking.
// As in etcd, the leader probes a follower one message at a time until their logs match, and then streams entries to it.
internal sealed partial class RaftCore
{
    /// <summary>A probe with more bytes of entries than this is retried without them.</summary>
    private const int MaxRepeatedProbeBytes = 1 << 10;

    private long _verifiedIndex;

    /// <summary>The leader to which this follower owes an acknowledgement at the end of the batch of inputs, or none.</summary>
    private MemberId _acknowledgeTo;
    private long _acknowledgeTerm;

    /// <summary>The leader's number for this follower's membership (the index of the entry that added it), which replies echo.</summary>
    private long _session;

    /// <summary>The last index at which this follower knows that its log matches the current leader's.</summary>
    public long VerifiedIndex => _verifiedIndex;

    /// <summary>
    /// Sends each follower one AppendEntries per batch of inputs, or more if the follower is behind and its window allows it.
    /// </summary>
    private void SendAppends()
    {
        foreach (var follower in _followers)
        {
            if (follower.IsSnapshotting) continue;
            if (NeedsSnapshot(follower))
            {
                RequestSnapshot(follower);
                continue;
            }

            if (follower.IsProbing)
            {
                if (!follower.IsProbeInFlight) Probe(follower);
                continue;
            }

            while (follower.NextIndex <= _log.LastIndex
                && follower.InFlightCount < _options.AppendWindow
                && (follower.InFlightCount == 0 || GetInFlightBytes(follower) < _options.AppendWindowBytes)
                && GetAppendBudget(follower) is > 0 and var sizeBytes)
            {
                var entries = TakeEntries(follower, sizeBytes);
                if (entries.IsEmpty) break;
                SendAppend(follower, entries);
                follower.RecordSent(entries[^1].Index, _now);
            }
        }
    }

    private long GetInFlightBytes(Progress follower) =>
        _log.SizeBetween(Math.Max(follower.MatchIndex, _log.BaseIndex), follower.NextIndex - 1);

    /// <summary>
    /// Sends a single AppendEntries to find where the logs match. The probe is empty if the follower is unreachable or may still be
    /// installing a snapshot, or if the entries are not in memory. A large probe is repeated without its entries, because their copies
    /// would pile up on a slow link.
    /// </summary>
    private void Probe(Progress follower)
    {
        var omitEntries = !IsReachable(follower) || follower.MatchIndex < follower.SnapshotIndex || follower.NextIndex > _log.LastIndex;
        var sizeBytes = omitEntries || follower.HasLargeProbe ? 0 : GetAppendBudget(follower);
        var entries = sizeBytes == 0 ? [] : TakeEntries(follower, sizeBytes);
        SendAppend(follower, entries);
        follower.HasLargeProbe |= entries.Sum(entry => (long)entry.SizeBytes) > MaxRepeatedProbeBytes;
        follower.IsProbeInFlight = true;
    }

    /// <summary>
    /// Returns the follower's next entries. Returns none while they are being read from the disk, or if they are unusable (for example
    /// corrupt), in which case the follower will get a snapshot.
    /// </summary>
    private ImmutableArray<Entry> TakeEntries(Progress follower, int sizeBytes) =>
        follower.NextIndex <= _unusableIndex
            ? []
            : follower.Cursor.Take(_log, follower.NextIndex, _log.LastIndex, sizeBytes, _effects.LogReads);

    private void SendAppend(Progress follower, ImmutableArray<Entry> entries)
    {
        var previous = follower.NextIndex - 1;
        CountCatchUp(follower, entries.AsSpan());
        if (!follower.IsProbing) follower.SentCommitIndex = Math.Min(CommitIndex, previous + entries.Length);
        Send(new AppendEntries(
            _options.Group, Self, follower.Id, Term, _options.Incarnation, previous, _log.TermAt(previous), entries, CommitIndex)
        {
            Session = follower.Session,
            Founding = Fingerprint,
        });
    }

    /// <summary>
    /// The follower's side of AppendEntries. A leader with another hash of initial members (<c>Founding</c>) belongs to another cluster,
    /// and is ignored.
    /// </summary>
    private void OnAppendEntries(AppendEntries append)
    {
        if (HasOtherInitialMembers(append.Founding)) return;
        if (append.Term < Term)
        {
            // Raft §5.1: reject a stale term. The reply carries the current term, so the sender steps down.
            RejectAppend(append);
            return;
        }

        Follow(append.Term, append.From);
        _session = append.Session;

        // Ignore the request while a snapshot is being installed, because the log is about to be replaced. The leader will retry.
        if (_installing is not null) return;
        if (!_log.Matches(append.PreviousIndex, append.PreviousTerm))
        {
            RejectAppend(append);
            return;
        }

        AppendFromLeader(append.Entries);
        // Entries covered by a snapshot are committed, so they match the leader's log.
        var last = Math.Max(append.PreviousIndex + append.Entries.Length, _log.BaseIndex);
        _verifiedIndex = Math.Max(_verifiedIndex, last);
        _acknowledgeTo = append.From;
        _acknowledgeTerm = Term;

        // Raft figure 2: commit at most up to the last entry that this message verified.
        Commit(Math.Min(append.CommitIndex, last));
    }

    /// <summary>
    /// Raft §5.3: removes a conflicting entry (same index, different term) and all that follow it. Matching entries are kept. An entry with
    /// the same index and term but other content also conflicts, because a cluster whose disks were rolled back can use a term twice.
    /// </summary>
    private void AppendFromLeader(ImmutableArray<Entry> entries)
    {
        foreach (var entry in entries)
        {
            if (_log.HasOtherContent(entry)) Truncate(entry.Index);
            if (_log.Matches(entry.Index, entry.Term)) continue;
            if (entry.Index <= _log.LastIndex) Truncate(entry.Index);
            _log.Append(entry);
            _memberships.Appended(entry);
        }
    }

    private void Truncate(long index)
    {
        Invariant.Check(
            index > CommitIndex,
            $"the committed entry {index} of term {_log.TermAt(index)} would be truncated; the commit index is {CommitIndex}");
        _log.TruncateFrom(index);
        _memberships.TruncatedFrom(index);
        _verifiedIndex = Math.Min(_verifiedIndex, index - 1);
    }

    /// <summary>
    /// Rejects an AppendEntries, with a hint about the last index at which the logs may match. The leader can then backtrack a whole term
    /// at a time (Raft §5.3, "the protocol can be optimized").
    /// </summary>
    private void RejectAppend(AppendEntries append)
    {
        var hint = Math.Max(_log.BaseIndex, _log.LastPossibleMatch(append.PreviousIndex, append.PreviousTerm));
        Send(new AppendEntriesReply(
            _options.Group, Self, append.From, Term, _options.Incarnation, false, append.PreviousIndex, hint, _log.TermAt(hint), CanVote)
        {
            Session = append.Session,
            CopyId = _directory.CopyId,
        });
    }

    /// <summary>
    /// Acknowledges all entries of this batch of inputs with one message, after they are durable. A follower that has declined a commit
    /// notice, and now needs it, repeats its acknowledgement.
    /// </summary>
    private void SendAcknowledgement()
    {
        if (_acknowledgeTo.IsNone && HasDeclinedCommitNotice && NeedsCommitNotice) _acknowledgeTo = Leader;
        if (_acknowledgeTo.IsNone) return;
        _declinedIndex = 0;
        var isCurrent = _acknowledgeTerm == Term && _acknowledgeTo == Leader;
        if (isCurrent)
        {
            var reply = new AppendEntriesReply(
                _options.Group, Self, _acknowledgeTo, Term, _options.Incarnation, true, _verifiedIndex, 0, 0, CanVote)
            {
                Session = _session,
                CopyId = _directory.CopyId,
                DeclinesCommitNotice = !NeedsCommitNotice,
            };
            if (reply.DeclinesCommitNotice) _declinedIndex = _verifiedIndex;
            if (_verifiedIndex <= _log.DurableIndex) Send(reply);
            else SendOnceDurable(reply);
        }

        _acknowledgeTo = MemberId.None;
    }

    private void OnAppendEntriesReply(AppendEntriesReply reply)
    {
        if (AcceptReply(reply, reply.CanVote, reply.Session, reply.CopyId) is not { } follower) return;
        if (reply.IsSuccess)
        {
            Invariant.Check(
                reply.MatchIndex <= _log.LastIndex,
                $"{reply.From} acknowledges entry {reply.MatchIndex}, but the log ends at {_log.LastIndex}");
            follower.RecordMatch(reply.MatchIndex, _log.LastIndex, _now);
            follower.DeclinesCommitNotice = reply.DeclinesCommitNotice;
            ReportCaughtUp(follower);
            CheckTransfer();
        }
        else
        {
            OnAppendRejected(follower, reply);
        }
    }

    /// <summary>
    /// Backtracks to the follower's hint. In a rejection, <c>MatchIndex</c> is the previous index of the rejected request. The rejection is
    /// stale if it is not for the current probe, or if the follower has acknowledged that index since.
    /// </summary>
    private void OnAppendRejected(Progress follower, AppendEntriesReply rejection)
    {
        var isStale = follower.IsProbing ? rejection.MatchIndex != follower.NextIndex - 1 : rejection.MatchIndex <= follower.MatchIndex;
        if (isStale) return;
        var possibleMatch = _log.LastPossibleMatch(rejection.HintIndex, rejection.HintTerm);
        follower.BackOff(Math.Min(rejection.MatchIndex, possibleMatch + 1));

        // A follower that rejects an entry which it has acknowledged would reject the same probe again, so wait for a heartbeat.
        follower.IsProbeInFlight = rejection.MatchIndex <= follower.MatchIndex;
    }

    /// <summary>
    /// Probes a follower that replies to heartbeats but makes no progress, because it may have missed a message. Up-to-date followers are
    /// probed too, because a restarted follower ignores the commit index in heartbeats until an AppendEntries has verified its log.
    /// </summary>
    private void RetryAppend(Progress follower)
    {
        if (follower.IsSnapshotting)
        {
            // Probe a follower that has not confirmed the installation in time.
            if (_now >= follower.InstallDeadline) follower.EndSnapshot(_now);
        }
        else if (follower.IsProbing)
        {
            follower.IsProbeInFlight = false;
        }
        else if (!NeedsSnapshot(follower) && _now - follower.LastAdvance >= _options.ElectionTimeout)
        {
            // Send an empty AppendEntries that follows the last sent entry. A follower that missed entries rejects it immediately,
            // whereas a follower with a slow disk just replies late.
            follower.LastAdvance = _now;
            SendAppend(follower, []);
        }
    }

    private void OnUnreachable(Unreachable unreachable)
    {
        if (Role != Role.Leader || FindProgress(unreachable.Peer) is not { } follower) return;
        AskOthersToConfirmReads(follower);
        if (follower.IsSnapshotting)
        {
            // If the transfer is still in progress, the snapshot sender reports the failure.
            if (follower.IsSnapshotSent) follower.EndSnapshot(_now);
            return;
        }

        // In-flight messages may have been lost, so resume after the last acknowledged entry. If there is no such entry in the log, probe
        // at the current position instead. The follower may have almost all entries, and going back would send it the whole log or a
        // snapshot.
        var matchesInLog = follower.MatchIndex > 0 && follower.MatchIndex >= _log.BaseIndex;
        follower.BackOff(matchesInLog ? follower.MatchIndex + 1 : follower.NextIndex);
        follower.IsProbeInFlight = true;
    }
}
