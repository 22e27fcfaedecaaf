using System.Collections.Immutable;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// The apply loop of the <see cref="StorageActor"/>: applies committed log entries to the key-value store, publishes the new state to
/// readers, and notifies the requests that wait for those entries.
/// </summary>
/// <remarks>
/// Entries are applied in time slices, because other actors share this thread. A slice is also limited by result size, since even a small
/// transaction can return a large result. A command that is large or reads the disk continues on a worker thread.
/// <para>Applying pauses while too many new values wait to be written, during a <see cref="WriteStall"/>, while the member waits for the
/// leader's snapshot (<see cref="LeaderStateResync"/>), and while a command needs a corrupt value. If no member can supply that value, the
/// command stays blocked until an operator discards the value (<see cref="DiscardCommandExecutor"/>).</para>
/// </remarks>
internal sealed class EntryApplier(
    ActorHost host, ReplicaView replica, NodeOptions options, WritableStorageStatus storageStatus, KeyValueStore store,
    SnapshotFiles? snapshotFiles, RevisionCheck revisions, NodeMetrics metrics, ILogger logger, IndexWaiters waiters,
    SnapshotTrigger snapshots, WriteStall stall, LeaderStateResync resync, OutcomeCheck? outcomeCheck)
{
    private const long ResultBytesPerSlice = 4 << 20;
    private const int MaxPauseMilliseconds = 250;
    private static readonly TimeSpan s_sliceTime = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// Slices are longer during the replay at startup, because after each publication the copy-on-write index must copy its nodes again.
    /// </summary>
    private static readonly TimeSpan s_replaySliceTime = TimeSpan.FromMilliseconds(20);

    /// <summary>Long reads pause while a committed entry has waited for more than this time.</summary>
    private static readonly TimeSpan s_maxLag = TimeSpan.FromMilliseconds(100);

    private readonly long _writeSessionId = (long)replica.Seed;
    private readonly Queue<(ImmutableArray<Entry> Entries, TimeSpan AddedAt)> _toApply = new();
    private readonly DiscardCommandExecutor _discards = new(host, replica, store, logger, snapshots);
    private readonly LegacyProcessorReplayCheck _replay = new(replica, options, store, snapshotFiles, outcomeCheck?.Problems);
    private readonly KeyPrefetch _prefetch = new(replica);

    /// <summary>The results of puts that this node forwarded to the leader, which it can return from its own state machine.</summary>
    private readonly List<OwnWrite> _ownWrites = [];

    /// <summary>Whether a snapshot has replaced unapplied entries since the last report to the <see cref="NodeActor"/>.</summary>
    private bool _hasSkippedEntries;
    private bool _isStalled;
    private int _nextEntryOffset;
    private bool _isCommandUnfinished;

    /// <summary>Whether the current command is being rejected for a lost value, without a discard command that names its entry.</summary>
    private bool _isRejectingLocally;
    private IDiskThread? _worker;
    private bool _isWorkerBusy;
    private long _appliedIndex = replica.State.AppliedIndex;
    private long _appliedTerm;
    private long _reportedIndex = replica.State.AppliedIndex;
    private long _unreportedBytes;
    private long _reportedPurge;

    /// <summary>
    /// Completes with true when the value that blocks the current command is repaired, or with false if no member has it.
    /// </summary>
    private Task<bool>? _repair;

    /// <summary>
    /// The index of a command that this single-member node rejected for a lost value, until a snapshot covers it. Otherwise zero. The log
    /// does not record such a rejection, so a replay after a restart could apply the command after all. Its response and all later entries
    /// therefore wait for the snapshot.
    /// </summary>
    private long _rejectedIndex;

    public bool IsBlocked => _repair is not null || _rejectedIndex > 0 || _isStalled || IsAwaitingCluster;

    /// <summary>
    /// Whether a snapshot may be taken. A discard command in progress forbids it, so that all members agree. A local rejection overrides
    /// that, because it waits for a snapshot and happens only in a single-member cluster.
    /// </summary>
    public bool AllowsSnapshot => _discards.AllowsSnapshot || _rejectedIndex > 0;

    private IEnumerable<Entry> UnappliedEntries => _toApply.SelectMany(added => added.Entries);

    /// <summary>
    /// Whether applying waits for a value's repair (unless a discard command rejects the entry), for buffered values to be written, or for
    /// the cluster.
    /// </summary>
    private bool MustWait => (_repair is { IsCompleted: false } && _discards.Find(_appliedIndex + 1) is null)
        || store.Values?.WriteBuffer.IsFull == true || IsAwaitingCluster;

    /// <summary>Whether applying waits for the leader's snapshot, or for a discard command to be committed or overwritten.</summary>
    private bool IsAwaitingCluster => _discards.MustWait(_appliedIndex) || resync.IsWaiting;

    public void SetDiscardCommands(ImmutableArray<LoggedDiscard> logged)
    {
        _discards.Logged = logged;
        Continue();
    }

    public void Add(ImmutableArray<Entry> entries)
    {
        _toApply.Enqueue((entries, host.Now));
        if (_toApply.Count == 1 || _isStalled) Continue();
    }

    public void Continue()
    {
        if (_rejectedIndex > 0)
        {
            if (!snapshots.Covers(_rejectedIndex)) return;
            _rejectedIndex = 0;
            Report();
        }

        resync.StopWaitingIfFutile();
        _isStalled = _toApply.Count > 0 && store.Current.IsIndexIdle && stall.MustWait;
        if (_toApply.Count > 0 && !_isWorkerBusy && !_isStalled && !MustWait) ApplyAndReport();
        ThrottleLongReads();
    }

    /// <summary>Throttles long reads in proportion to the apply lag, unless a corrupt value causes the lag.</summary>
    public void ThrottleLongReads()
    {
        var lag = _repair is null && _toApply.TryPeek(out var oldest) ? host.Now - oldest.AddedAt : TimeSpan.Zero;
        var pause = (int)Math.Min(lag.TotalMilliseconds / 2, MaxPauseMilliseconds);
        store.Watches.Reader.Lanes?.PauseMilliseconds = lag > s_maxLag ? pause : 0;
    }

    private void ApplyAndReport()
    {
        ApplySlice();
        stall.OnSliceApplied();
        resync.DropLegacyCommands(_appliedIndex);
        if (store.Current.BlockingValue is { } corrupt) SetBlocking(corrupt);
        Publish();

        // The ElectionActor reads the applied index whenever it handles a message. Send it an extra message only if it may be waiting: when
        // half of its limit on unapplied entries or bytes has been freed, or when it is a leader with processors (users' command handlers),
        // which run only once the whole log is applied.
        if (2 * (_appliedIndex - _reportedIndex) >= options.Limits.ApplyWindow || _unreportedBytes >= options.LogMemoryBytes / 2
            || (outcomeCheck is not null && replica.Core.Leader == replica.Self))
        {
            (_reportedIndex, _unreportedBytes) = (_appliedIndex, 0);
            host.Election.Tell(new Applied(_appliedIndex));
        }

        var background = store.Current.BackgroundWork;
        Report(isPaused: background is null && _toApply.Count > 0 && !IsBlocked);
        if (background is not null) StartWorker(background);
    }

    private void StartWorker(Action background)
    {
        _isWorkerBusy = true;
        _worker ??= host.StartDiskThread("worker");
        var done = new BackgroundWorkDone(host.Now);
        background = _prefetch.AddFetching(background, UnappliedEntries);
        _worker.Run(background, static () => { }, () => host.Storage.Tell(done));
    }

    /// <summary>Resumes applying if a write stall has paused it.</summary>
    public void EndPause()
    {
        if (_isStalled) Continue();
    }

    public void OnBackgroundWorkDone(TimeSpan startedAt)
    {
        _isWorkerBusy = false;
        snapshots.AddWorkerTime(host.Now - startedAt);
        Continue();
    }

    public void AwaitLeaderState() => resync.Repair(_appliedIndex);

    /// <summary>Replaces the state with a leader's snapshot. The waiting entries that it includes are dropped.</summary>
    public void Install(InstallState install)
    {
        // Skip an outdated snapshot. A blocked node that requested one may have moved past it, if the value was repaired in the meantime.
        var metadata = install.Metadata;
        if (metadata.Index > _appliedIndex || (metadata.Index == _appliedIndex && replica.IsStateUnusable))
        {
            install.Restore.Install();
            ImmutableArray<Entry> later = [.. UnappliedEntries.Where(entry => entry.Index > metadata.Index)];
            _toApply.Clear();
            if (!later.IsEmpty) _toApply.Enqueue((later, host.Now));
            _nextEntryOffset = 0;
            _isCommandUnfinished = false;
            _isRejectingLocally = false;
            _hasSkippedEntries = true;
            (_appliedIndex, _appliedTerm, _reportedIndex) = (metadata.Index, metadata.Term, metadata.Index);
            _discards.OnInstalled();
            SetBlocking(null);
            Publish();
            resync.OnInstalled();
            resync.DropLegacyCommands(_appliedIndex);
            RecordRevision();
            ThrottleLongReads();
            snapshots.ResetCounters(metadata);
        }

        snapshots.OnInstalled();
        install.Restore.Release();
        host.Election.Tell(new SnapshotInstalled(metadata));
        Report(isPaused: _toApply.Count > 0);
    }

    public void FreeMemory()
    {
        store.Compactions.FreeBatch();
        Publish();
    }

    /// <summary>
    /// Notifies the <see cref="NodeActor"/> of completed waits, lease changes and other events that its background tasks must act on.
    /// </summary>
    public void Report(bool isPaused = false)
    {
        if (_rejectedIndex > 0) return;
        var (leases, waits) = (store.Leases.TakeChanges(), waiters.TakeCompleted(_appliedIndex));
        if (leases is null && waits.IsEmpty && !isPaused && _ownWrites.Count == 0 && !_hasSkippedEntries) return;
        host.Node.Tell(
            new StateApplied(leases, waits, isPaused) { OwnWrites = [.. _ownWrites], HasSkippedEntries = _hasSkippedEntries });
        _ownWrites.Clear();
        _hasSkippedEntries = false;
    }

    private void Publish()
    {
        storageStatus.State = store.Publish(_appliedIndex, _appliedTerm);
        store.NotifyPublished();
        ReportPurge();
        if (store.Values?.WriteBuffer.HasBatch != true || host.AreValuesBeingWritten) return;
        host.AreValuesBeingWritten = true;
        host.Maintenance.Tell(NodeTick.Instance);
    }

    /// <summary>
    /// Requests a purge of deleted journal events from the files. Replayed entries start no purge, because it may have completed before the
    /// restart, and a client that is still waiting repeats its request.
    /// </summary>
    private void ReportPurge()
    {
        var (revision, index) = store.Compactions.LastPurge;
        if (revision <= _reportedPurge || index <= replica.RecoveredIndex) return;
        _reportedPurge = revision;
        host.Maintenance.Tell(new PurgeRequested(revision));
    }

    /// <summary>
    /// Records the revision for comparison with other members, except while lost values are being discarded, when revisions can differ.
    /// </summary>
    private void RecordRevision()
    {
        if (_discards.Logged.IsEmpty && _rejectedIndex == 0) revisions.Record(_appliedIndex, store.Revision);
        else revisions.Reset();
    }

    private void SetBlocking(StoredValue? value)
    {
        store.Values?.Blocking = value;
        if (value is null) store.Values?.RepairQueue.Lost.BlockedIndex = 0;
        _repair = value is null ? null : store.Values!.RepairQueue.Find(value) ?? Task.FromResult(true);
    }

    /// <summary>Resumes an unfinished command, and returns null if it is still unfinished.</summary>
    /// <remarks>
    /// If the command is blocked by a value that no member has:
    /// <list type="number">
    /// <item>It is retried without computing its response, which may be all that needed the value.</item>
    /// <item>If its writes need the value too, a single-member cluster rejects it, unless it may have been acknowledged before a
    /// restart.</item>
    /// <item>Otherwise the node keeps requesting the value until an operator discards it.</item>
    /// </list>
    /// </remarks>
    private CommandResult? ContinueCommand(Entry entry)
    {
        var isLost = _repair is { Result: false };

        // If the command was already retried without its response and has blocked again, its writes need the value.
        var isNeeded = store.Current.IsResponseOmitted;
        if (_repair is not null) store.Current.IsResponseOmitted = isLost;
        _repair = null;
        if (!isLost || !isNeeded) return store.Continue();
        var discarded = _discards.FindDiscardedValue((KeyVersion)store.Current.BlockingValue!);

        // Keep waiting for the value, unless an operator has discarded it, or this is the only member and the entry is newer than its last
        // restart.
        if (discarded is null
            && (!snapshots.IsSingleMember || replica.Members.Count > 1 || entry.Index <= replica.RecoveredIndex))
        {
            store.Values!.RepairQueue.Lost.BlockedIndex = entry.Index;
            return store.Continue();
        }

        _isRejectingLocally = true;
        if (discarded is not { } value) return store.RejectBlocked();
        _discards.LogRejection(entry.Index);
        return Reject(entry, [value]);
    }

    private CommandResult? Reject(Entry entry, ImmutableArray<(byte[] Key, long Revision)> lost)
    {
        SetBlocking(null);
        return store.RejectAndDiscardLostValues(entry.Index, entry.Payload, lost);
    }

    private void OnRejectedLocally(long index)
    {
        _isRejectingLocally = false;
        host.Election.Tell(new EntryUnusable(index));
        _rejectedIndex = index;
        snapshots.RequireCovering(index);
    }

    private void ApplySlice()
    {
        var (startedAt, firstIndex, resultBytes) = (host.Now, _appliedIndex, 0L);
        var sliceTime = _appliedIndex < replica.RecoveredIndex ? s_replaySliceTime : s_sliceTime;
        while (_toApply.TryPeek(out var next) && TryApply(next.Entries[_nextEntryOffset], ref resultBytes))
        {
            if (++_nextEntryOffset == next.Entries.Length)
            {
                _nextEntryOffset = 0;
                _toApply.Dequeue();
            }

            if (_rejectedIndex > 0 || _discards.MustWait(_appliedIndex) || snapshots.WaitsForCommandBoundary) break;
            if (_toApply.Count == 0 || resultBytes >= ResultBytesPerSlice || host.Now - startedAt >= sliceTime) break;
        }

        metrics.Applied += _appliedIndex - firstIndex;
    }

    /// <summary>Returns false if the entry must wait, or is a long command that is not complete yet.</summary>
    private bool TryApply(Entry entry, ref long resultBytes)
    {
        Invariant.Check(entry.Index == _appliedIndex + 1, $"entry {entry.Index} was applied after entry {_appliedIndex}");
        CommandResult? result = null;
        if (entry.Kind == EntryKind.Command)
        {
            if (!_isCommandUnfinished && resync.TryRequestSnapshotInsteadOf(entry)) return false;
            if (outcomeCheck is not null && !_isCommandUnfinished && !waiters.IsOwn(entry)) outcomeCheck.Schedule(entry);

            // Reject the entry if a discard command names it. Otherwise resume it if it is unfinished, or else begin it.
            result = _discards.Take(entry.Index) is { } discard ? Reject(entry, discard.Values)
                : _isCommandUnfinished ? ContinueCommand(entry)
                : store.Begin(entry.Index, entry.Payload, waiters.IsAwaited(entry.Index));
            _isCommandUnfinished = result is null;
            if (result is null) return false;
            if (_isRejectingLocally) OnRejectedLocally(entry.Index);
            if (store.Values?.Blocking is not null) SetBlocking(null);
            resultBytes += result.Payload.Length;
            _discards.OnApplied(entry);
            resync.OnCommandApplied(entry);
            _replay.OnCommandApplied(entry);
            if (result.IsSuccess && !waiters.IsOwn(entry) && WriteEnvelope.FindPutNumber(entry.Payload.Span, _writeSessionId) is { } number)
                _ownWrites.Add(new(number, result));
        }
        else if (entry.Kind == EntryKind.FeatureLevel)
        {
            store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
        }

        waiters.CompleteCommands(entry, result, store.Outcomes.Results);
        snapshots.Add(entry);
        _unreportedBytes += entry.SizeBytes;
        (_appliedIndex, _appliedTerm) = (entry.Index, entry.Term);
        RecordRevision();
        return true;
    }
}
