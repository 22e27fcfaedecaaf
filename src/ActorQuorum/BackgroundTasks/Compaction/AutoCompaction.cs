using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.BackgroundTasks.Compaction;

/// <summary>
/// The background task that compacts the MVCC history when it is old, like etcd's auto-compaction, or when the store nears its quota.
/// The keys of Akka.Persistence journals keep a shorter history, with a compaction of their own. Every node tracks the age of revisions,
/// but only the leader proposes compactions, and only if there is something to remove, so the log of an idle cluster does not grow.
/// </summary>
internal sealed class AutoCompaction(
    BackgroundTaskContext context, NodeOptions options, MemberHealthView health, Func<RevisionGaps> getGaps,
    DiskSpaceAccount? diskSpace) : IBackgroundTask
{
    /// <summary>
    /// Old versions of journal keys are compacted early once the store has grown by this many keys, so that they are usually removed before
    /// the memtable is flushed to an SSTable.
    /// </summary>
    private const int MaxNewerKeys = 10_000;

    private readonly Throttle _checkThrottle = new(TimeSpan.FromSeconds(1));
    private readonly CompactionSchedule _schedule = new(options.Compaction, getGaps);
    private readonly SingleFlightProposer _proposer = new(context);

    /// <summary>
    /// The journal change that the next compaction will cover, when this node first saw it, and the store's key count at that time.
    /// </summary>
    private (long Revision, TimeSpan SeenAt, int Keys) _pendingJournalChange;

    /// <summary>The revision up to which history must be compacted to free space, or zero.</summary>
    private long RevisionToFreeSpace => IsShortageLocal ? 0 : context.State.RevisionToCompact;

    /// <summary>
    /// Whether other applications' files have filled this node's disk while another voter has space. The leader is then about to transfer
    /// its leadership, and should not discard the whole cluster's history.
    /// </summary>
    private bool IsShortageLocal =>
        diskSpace is { HasForeignFiles: true, IsNearReserve: true } && context.Replica.Voters.Any(health.IsPeerWithFreeSpace);

    public void Tick()
    {
        if (!_checkThrottle.Allows(context.Now)) return;
        var view = context.State.View;
        Compact(Math.Max(_schedule.FindDueRevision(context.Now, view.Revision, view.Compacted) ?? 0, RevisionToFreeSpace));
        CompactPastLargeDelete(view);
        CompactJournals(view.Index.Journals, view.Keys.Live);
    }

    public void Handle(object message)
    {
        if (message is StateApplied) Compact(RevisionToFreeSpace);
    }

    /// <summary>
    /// Frees the keys of a large delete that happened exactly at the compacted revision. A compaction at revision R keeps the changes of R
    /// itself, because a watch can still start there. If R is the newest revision, no client can compact further, so this method proposes
    /// <see cref="CommandKind.CompactPast"/>, which removes R too. It does so only if puts are rejected, or if the delete's tombstones do
    /// not fit on the disk.
    /// </summary>
    private void CompactPastLargeDelete(KeyValueView view)
    {
        var isLowOnSpace = view.Alarms.HasNoSpace || diskSpace is { IsAtLimit: true };

        // Both properties hold the revision of such a delete, or zero. The second is set only if its tombstones do not fit.
        var revision = isLowOnSpace ? context.Replica.CompactedLargeDelete : context.Replica.UnmergeableDelete;
        if (view.Compacted <= 0 || view.Compacted != revision || !_proposer.IsReady) return;
        Propose(CommandKind.CompactPast, view.Compacted);
    }

    /// <summary>
    /// Compacts the history of journal keys after a delay that lets watches read the change, or at once if space is low. Changes made in
    /// the meantime wait for the next compaction.
    /// </summary>
    private void CompactJournals(JournalHistory journals, int keys)
    {
        if (_pendingJournalChange.Revision > journals.Compacted)
        {
            var isOld = context.Now - _pendingJournalChange.SeenAt >= options.Compaction.JournalAge;
            var isUrgent = keys - _pendingJournalChange.Keys >= MaxNewerKeys || diskSpace is { IsLowOnSpace: true };
            if (!(isOld || isUrgent) || !_proposer.IsReady) return;
            Propose(CommandKind.CompactJournals, _pendingJournalChange.Revision);
        }

        _pendingJournalChange = (journals.LastChange, context.Now, keys);
    }

    private void Compact(long revision)
    {
        if (revision > Math.Max(0, context.State.View.Compacted) && _proposer.IsReady) Propose(CommandKind.Compact, revision);
    }

    private void Propose(CommandKind kind, long revision) =>
        _proposer.Send(Command.Encode(kind, new CompactionRequest { Revision = revision }, Caller.Process));
}

/// <summary>
/// Determines the revision up to which the history is due for compaction. Every node tracks the age of revisions with its own clock, so a
/// new leader can continue the previous leader's schedule.
/// </summary>
/// <param name="options">The limits.</param>
/// <param name="getGaps">
/// Returns the ranges of revision numbers that the store has skipped and never used. They do not count toward the revision limit. Null
/// means that there are none.
/// </param>
internal sealed class CompactionSchedule(CompactionOptions options, Func<RevisionGaps>? getGaps = null)
{
    /// <summary>Compaction advances in steps of one tenth of the age or revision limit, so that it runs infrequently.</summary>
    private const int Steps = 10;

    /// <summary>The revision of an empty store.</summary>
    private const long FirstRevision = 1;

    private readonly Queue<(TimeSpan At, long Revision)> _samples = [];
    private TimeSpan _nextSampleAt;
    private long _sampledRevision = FirstRevision;
    private long _expiredRevision = FirstRevision;

    /// <summary>Returns the revision to compact, or null. Call this method periodically on every node, including followers.</summary>
    public long? FindDueRevision(TimeSpan now, long revision, long compacted)
    {
        if (options.MaxAge is { } maxAge) UpdateSamples(now, revision, maxAge);
        var due = _expiredRevision;
        var gaps = getGaps?.Invoke() ?? RevisionGaps.None;
        if (options.MaxRevisions is { } maxRevisions
            && gaps.Subtract(revision, (long)maxRevisions + (maxRevisions / Steps)) > Math.Max(compacted, FirstRevision))
            due = Math.Max(due, gaps.Subtract(revision, maxRevisions));
        return due > Math.Max(compacted, FirstRevision) ? due : null;
    }

    private void UpdateSamples(TimeSpan now, long revision, TimeSpan maxAge)
    {
        if (revision > _sampledRevision && now >= _nextSampleAt)
        {
            _samples.Enqueue((now, revision));
            (_sampledRevision, _nextSampleAt) = (revision, now + (maxAge / Steps));
        }

        while (_samples.TryPeek(out var oldest) && now - oldest.At >= maxAge) _expiredRevision = _samples.Dequeue().Revision;
    }
}
