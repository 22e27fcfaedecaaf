using System.Collections.Immutable;
using ActorQuorum.Actors.Processors;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Operations;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// The apply loop of the <see cref="StorageActor"/>: applies committed log entries to the key-value store, publishes the new state to
/// readers, and notifies the requests that wait for those entries.
/// </summary>
/// <remarks>
/// Entries are applied in time slices, because other actors share this thread. A slice is also limited by result size, since even a small
/// transaction can return a large result. A command that is large or reads the disk continues on a worker thread.
/// <para>Applying pauses while too many new values wait to be written, during a <see cref="ApplyBrake"/>, while the member waits for the
/// leader's snapshot (<see cref="StateCopy"/>), and while a command needs a corrupt value. If no member can supply that value, the command
/// stays blocked until an operator discards the value (<see cref="GiveUpDecisions"/>).</para>
/// </remarks>
internal sealed class EntryApplier(ActorHost context, Replica node, IndexWaiters waiters, SnapshotTrigger snapshots, OutcomeCheck? handlers)
{
    private const long AnswerBytesPerSlice = 4 << 20;
    private const int MaxPauseMilliseconds = 250;
    private static readonly TimeSpan s_sliceTime = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// Slices are longer during the replay at startup, because after each publication the copy-on-write index must copy its nodes again.
    /// </summary>
    private static readonly TimeSpan s_replaySliceTime = TimeSpan.FromMilliseconds(20);

    /// <summary>Long reads pause while a committed entry has waited for more than this time.</summary>
    private static readonly TimeSpan s_maxLag = TimeSpan.FromMilliseconds(100);

    private readonly KeyValueStore _store = node.Store;
    private readonly long _session = (long)node.Seed;
    private readonly Queue<(ImmutableArray<Entry> Entries, TimeSpan AddedAt)> _toApply = new();
    private readonly GiveUpDecisions _giveUps = new(context, node, snapshots);
    private readonly ApplyBrake _brake = new(context, node, snapshots);
    private readonly StateCopy _copy = new(context, node, snapshots);
    private readonly BareReplayCheck _replay = new(node, handlers?.Problems);
    private readonly KeyPrefetch _prefetch = new(node);
    private readonly List<OwnWrite> _ownWrites = [];
    private bool _hasSkippedEntries;
    private bool _isPaced;
    private int _nextEntryOffset;
    private bool _isCommandUnfinished;
    private bool _isRefusingAlone;
    private IDiskThread? _worker;
    private bool _isWorkerBusy;
    private long _appliedIndex = node.View.State.AppliedIndex;
    private long _appliedTerm;
    private long _toldIndex = node.View.State.AppliedIndex;
    private long _untoldBytes;
    private long _reportedPurge;

    /// <summary>
    /// Completes with true when the value that blocks the current command is repaired, or with false if no member has it.
    /// </summary>
    private Task<bool>? _healing;

    /// <summary>
    /// The index of a command that this node rejected on its own and that no snapshot covers yet, or zero. A restart could still apply the
    /// command, so its response and all later entries wait for the snapshot.
    /// </summary>
    private long _refusedIndex;

    public bool IsBlocked => _healing is not null || _refusedIndex > 0 || _isPaced || IsHeld;

    /// <summary>
    /// Whether a snapshot may be taken. It may after a local rejection, which happens only in a single-member cluster where no other member
    /// can disagree.
    /// </summary>
    public bool AllowsSnapshot => _giveUps.AllowsSnapshot || _refusedIndex > 0;

    private IEnumerable<Entry> Waiting => _toApply.SelectMany(added => added.Entries);

    private bool MustWait => (_healing is { IsCompleted: false } && _giveUps.Find(_appliedIndex + 1) is null)
        || _store.Values?.New.IsFull == true || IsHeld;

    private bool IsHeld => _giveUps.Holds(_appliedIndex) || _copy.IsWaiting;

    public void SetGiveUps(ImmutableArray<LoggedGiveUp> logged)
    {
        _giveUps.Logged = logged;
        Continue();
    }

    public void Add(ImmutableArray<Entry> entries)
    {
        _toApply.Enqueue((entries, context.Now));
        if (_toApply.Count == 1 || _isPaced) Continue();
    }

    public void Continue()
    {
        if (_refusedIndex > 0)
        {
            if (!snapshots.Covers(_refusedIndex)) return;
            _refusedIndex = 0;
            Report();
        }

        _copy.EndUselessWait();
        _isPaced = _toApply.Count > 0 && _store.Current.IsIndexAtRest && _brake.MustWait;
        if (_toApply.Count > 0 && !_isWorkerBusy && !_isPaced && !MustWait) ApplyAndReport();
        ShowLag();
    }

    /// <summary>Throttles long reads in proportion to the apply lag, unless a corrupt value causes the lag.</summary>
    public void ShowLag()
    {
        var lag = _healing is null && _toApply.TryPeek(out var oldest) ? context.Now - oldest.AddedAt : TimeSpan.Zero;
        var pause = (int)Math.Min(lag.TotalMilliseconds / 2, MaxPauseMilliseconds);
        _store.Watches.Reader.Lanes?.PauseMilliseconds = lag > s_maxLag ? pause : 0;
    }

    private void ApplyAndReport()
    {
        ApplySlice();
        _brake.OnSliceApplied();
        _copy.DropBareCommands(_appliedIndex);
        if (_store.Current.BlockingValue is { } damaged) SetBlocking(damaged);
        Publish();

        // The ElectionActor reads the published index with its next message anyway. Wake it only if it may be waiting for capacity in the
        // apply window, or if it is a leader whose processors wait for the log to be applied.
        if (2 * (_appliedIndex - _toldIndex) >= node.Options.Limits.ApplyWindow || _untoldBytes >= node.LogMemoryBytes / 2
            || (handlers is not null && node.View.Core.Leader == node.Self))
        {
            (_toldIndex, _untoldBytes) = (_appliedIndex, 0);
            context.Election.Tell(new Applied(_appliedIndex));
        }

        var background = _store.Current.BackgroundWork;
        Report(isPaused: background is null && _toApply.Count > 0 && !IsBlocked);
        if (background is not null) StartWorker(background);
    }

    private void StartWorker(Action background)
    {
        _isWorkerBusy = true;
        _worker ??= context.StartDisk("worker");
        var done = new BackgroundWorkDone(context.Now);
        background = _prefetch.AddFetching(background, Waiting);
        _worker.Run(background, static () => { }, () => context.Storage.Tell(done));
    }

    /// <summary>Resumes applying if a write stall has paused it.</summary>
    public void EndPause()
    {
        if (_isPaced) Continue();
    }

    public void OnBackgroundWorkDone(TimeSpan startedAt)
    {
        _isWorkerBusy = false;
        snapshots.AddWorkerTime(context.Now - startedAt);
        Continue();
    }

    public void AwaitOtherState() => _copy.Repair(_appliedIndex);

    /// <summary>Replaces the state with a leader's snapshot. The waiting entries that it includes are dropped.</summary>
    public void Install(InstallState install)
    {
        // Skip an outdated snapshot. A blocked node that requested one may have moved past it, if the value was repaired in the meantime.
        var metadata = install.Metadata;
        if (metadata.Index > _appliedIndex || (metadata.Index == _appliedIndex && node.IsStateUnusable))
        {
            install.Restore.Install();
            ImmutableArray<Entry> later = [.. Waiting.Where(entry => entry.Index > metadata.Index)];
            _toApply.Clear();
            if (!later.IsEmpty) _toApply.Enqueue((later, context.Now));
            _nextEntryOffset = 0;
            _isCommandUnfinished = false;
            _isRefusingAlone = false;
            _hasSkippedEntries = true;
            (_appliedIndex, _appliedTerm, _toldIndex) = (metadata.Index, metadata.Term, metadata.Index);
            _giveUps.OnInstalled();
            SetBlocking(null);
            Publish();
            _copy.OnInstalled();
            _copy.DropBareCommands(_appliedIndex);
            RecordRevision();
            ShowLag();
            snapshots.Restart(metadata);
        }

        snapshots.OnInstalled();
        install.Restore.Release();
        context.Election.Tell(new SnapshotInstalled(metadata));
        Report(isPaused: _toApply.Count > 0);
    }

    public void FreeMemory()
    {
        _store.Compactions.FreeBatch();
        Publish();
    }

    /// <summary>
    /// Notifies the <see cref="NodeActor"/> of completed waits, lease changes and other events that its background tasks must act on.
    /// </summary>
    public void Report(bool isPaused = false)
    {
        if (_refusedIndex > 0) return;
        var (leases, waits) = (_store.Leases.TakeChanges(), waiters.TakeEnded(_appliedIndex));
        if (leases is null && waits.IsEmpty && !isPaused && _ownWrites.Count == 0 && !_hasSkippedEntries) return;
        context.Node.Tell(
            new StateApplied(leases, waits, isPaused) { OwnWrites = [.. _ownWrites], HasSkippedEntries = _hasSkippedEntries });
        _ownWrites.Clear();
        _hasSkippedEntries = false;
    }

    private void Publish()
    {
        node.View.State = _store.Publish(_appliedIndex, _appliedTerm);
        _store.Announce();
        ReportPurge();
        if (_store.Values?.New.HasBatch != true || context.AreValuesBeingWritten) return;
        context.AreValuesBeingWritten = true;
        context.Upkeep.Tell(NodeTick.Instance);
    }

    /// <summary>
    /// Requests a purge of deleted journal events from the files. Replayed entries start no purge, because it may have completed before the
    /// restart, and a client that is still waiting repeats its request.
    /// </summary>
    private void ReportPurge()
    {
        var (revision, index) = _store.Compactions.LastPurge;
        if (revision <= _reportedPurge || index <= node.Storage.RecoveredIndex) return;
        _reportedPurge = revision;
        context.Upkeep.Tell(new PurgeWanted(revision));
    }

    /// <summary>
    /// Records the revision for comparison with other members, except while lost values are being discarded, when revisions can differ.
    /// </summary>
    private void RecordRevision()
    {
        if (_giveUps.Logged.IsEmpty && _refusedIndex == 0) node.Revisions.Record(_appliedIndex, _store.Revision);
        else node.Revisions.Forget();
    }

    private void SetBlocking(StoredValue? value)
    {
        _store.Values?.Blocking = value;
        if (value is null) _store.Values?.Damaged.Lost.BlockedIndex = 0;
        _healing = value is null ? null : _store.Values!.Damaged.Find(value) ?? Task.FromResult(true);
    }

    /// <summary>
    /// Resumes an unfinished command. If it is blocked by a value that no member has, it is retried without computing its response. If its
    /// writes need the value too, a single-member cluster rejects the command, unless it may have been acknowledged before a restart.
    /// Otherwise the node keeps requesting the value until an operator discards it.
    /// </summary>
    private CommandResult? ContinueCommand(Entry entry)
    {
        var isLost = _healing is { Result: false };

        // A command that blocks although its response is already omitted needs the value for its writes.
        var isNeeded = _store.Current.IsAnswerOmitted;
        if (_healing is not null) _store.Current.IsAnswerOmitted = isLost;
        _healing = null;
        if (!isLost || !isNeeded) return _store.Continue();
        var consent = _giveUps.FindConsent((KeyVersion)_store.Current.BlockingValue!);
        if (consent is null && (!snapshots.IsAlone || node.View.Members.Count > 1 || entry.Index <= node.Storage.RecoveredIndex))
        {
            _store.Values!.Damaged.Lost.BlockedIndex = entry.Index;
            return _store.Continue();
        }

        _isRefusingAlone = true;
        if (consent is not { } value) return _store.RefuseBlocked();
        _giveUps.LogRefusal(entry.Index);
        return Refuse(entry, [value]);
    }

    private CommandResult? Refuse(Entry entry, ImmutableArray<(byte[] Key, long Revision)> lost)
    {
        SetBlocking(null);
        return _store.Refuse(entry.Index, entry.Payload, lost);
    }

    private void OnRefusedAlone(long index)
    {
        _isRefusingAlone = false;
        context.Election.Tell(new EntryUnusable(index));
        _refusedIndex = index;
        snapshots.Need(index);
    }

    private void ApplySlice()
    {
        var (startedAt, firstIndex, answerBytes) = (context.Now, _appliedIndex, 0L);
        var sliceTime = _appliedIndex < node.Storage.RecoveredIndex ? s_replaySliceTime : s_sliceTime;
        while (_toApply.TryPeek(out var next) && TryApply(next.Entries[_nextEntryOffset], ref answerBytes))
        {
            if (++_nextEntryOffset == next.Entries.Length)
            {
                _nextEntryOffset = 0;
                _toApply.Dequeue();
            }

            if (_refusedIndex > 0 || _giveUps.Holds(_appliedIndex) || snapshots.WaitsForRest) break;
            if (_toApply.Count == 0 || answerBytes >= AnswerBytesPerSlice || context.Now - startedAt >= sliceTime) break;
        }

        node.Tally.Applied += _appliedIndex - firstIndex;
    }

    /// <summary>Returns false if the entry must wait, or is a long command that is not complete yet.</summary>
    private bool TryApply(Entry entry, ref long answerBytes)
    {
        Invariant.Check(entry.Index == _appliedIndex + 1, $"entry {entry.Index} was applied after entry {_appliedIndex}");
        CommandResult? result = null;
        if (entry.Kind == EntryKind.Command)
        {
            if (!_isCommandUnfinished && _copy.IsWantedInsteadOf(entry)) return false;
            if (handlers is not null && !_isCommandUnfinished && !waiters.IsOwn(entry)) handlers.Schedule(entry);
            result = _giveUps.Take(entry.Index) is { } giveUp ? Refuse(entry, giveUp.Values)
                : _isCommandUnfinished ? ContinueCommand(entry)
                : _store.Begin(entry.Index, entry.Payload, waiters.IsAwaited(entry.Index));
            _isCommandUnfinished = result is null;
            if (result is null) return false;
            if (_isRefusingAlone) OnRefusedAlone(entry.Index);
            if (_store.Values?.Blocking is not null) SetBlocking(null);
            answerBytes += result.Payload.Length;
            _giveUps.OnApplied(entry);
            _copy.OnCommandApplied(entry);
            _replay.OnCommandApplied(entry);
            if (result.IsSuccess && !waiters.IsOwn(entry) && WriteEnvelope.FindPutNumber(entry.Payload.Span, _session) is { } number)
                _ownWrites.Add(new(number, result));
        }
        else if (entry.Kind == EntryKind.FeatureLevel)
        {
            _store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
        }

        waiters.EndCommands(entry, result, _store.Outcomes.Results);
        snapshots.Add(entry);
        _untoldBytes += entry.SizeBytes;
        (_appliedIndex, _appliedTerm) = (entry.Index, entry.Term);
        RecordRevision();
        return true;
    }
}
