using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.StateMachine.Writes;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The key-value store, with etcd's revision semantics. A put increments the store's revision, and so does a delete that matches a key.
/// A txn increments it once for all its writes. A deleted key keeps its history behind a tombstone. A compaction makes older revisions
/// unreadable immediately, but their memory is freed in steps, by commands and ticks. One thread applies commands, and any thread can
/// read views.
/// </summary>
internal sealed partial class KeyValueStore
{
    // Each compaction or FreeMemory call frees up to this many compacted versions. One batch covers most compactions, and takes
    // only milliseconds, even if a key must be removed from the index for every version.
    private const int DropsPerBatch = 8 << 10;

    // Each command frees up to this many compacted versions, which takes microseconds. A command also frees two old
    // versions for each new one that it writes, so cleanup always outpaces writes.
    private const int DropsPerStep = 16;

    /// <summary>A budget for small responses only. Followers build them too if the write can be retried.</summary>
    private static readonly MemoryBudget s_smallAnswers = new(0);

    private readonly long _answerLimitBytes;
    private readonly MemoryBudget _memory;
    private KeyIndex _index = new();
    private CompactedRevision _compacted = new();
    private int _captures;
    private long _revision = 1;
    private volatile int _level = FeatureLevel.Initial;
    private bool _hasVersionsToDrop;
    private KeyValueView? _view;
    private volatile PastWrites _writes = new();

    /// <summary>The current command and its log index, if its result must be remembered.</summary>
    private (WriteAttempt Attempt, long Index)? _remembered;

    /// <summary>The memory budget for the current command's response. Null if no caller is waiting for the response.</summary>
    private MemoryBudget? _answerMemory;

    /// <param name="answerLimitBytes">The maximum response size. It must be the same on all nodes, so only tests change it.</param>
    /// <param name="processors">The processors for user-defined commands, or null.</param>
    /// <param name="memory">The memory budget for responses. It is unlimited by default.</param>
    public KeyValueStore(
        long answerLimitBytes = KeyValueAnswer.SizeLimitBytes, ProcessorSet? processors = null, MemoryBudget? memory = null)
    {
        (_answerLimitBytes, _processors, _memory) = (answerLimitBytes, processors ?? ProcessorSet.None, memory ?? MemoryBudget.Unlimited);
        Watches = new(_index.History, _compacted) { Memory = _memory };
    }

    public WatchHub Watches { get; }

    /// <summary>Where large values are written. Null keeps them in memory. Set it while the store is empty.</summary>
    public ValueStore? Values
    {
        get;
        set => (field, _view, _index.Sizes) = (value, null, new() { MinDiskBytes = value?.Options.InlineBytes + 1 ?? 0 });
    }

    public CommandSet Commands { get; init; } = CommandSet.Current;

    /// <summary>The cluster's feature level after the last applied entry. Any thread can read it.</summary>
    public int Level => _level;

    public long Revision => _revision;

    /// <summary>The oldest revision that can be read, or -1 before the first compaction.</summary>
    public long Compacted => _compacted.Value;

    /// <summary>The highest revision of a <see cref="JournalPurge"/>, and the entry of the last one. Snapshots do not have it.</summary>
    public (long Revision, long Index) LastPurge { get; private set; }

    /// <summary>The state after the last applied command. It is immutable, and any thread can read it.</summary>
    public KeyValueView View => IsUnfinished ? _view! : _view ??= CreateView();

    /// <summary>Whether a command is partly applied. Readers keep seeing the previous view until it is complete.</summary>
    private bool IsUnfinished => _longWrite is not null || _forked is not null || _retry is not null;

    public PublishedState Publish(long appliedIndex, long appliedTerm)
    {
        ApplyIndexChanges();
        return new(appliedIndex, appliedTerm, View, SizeBytes, QuotaBytes, FindQuotaCompaction(), IsFreeing)
        {
            DiskQuotaBytes = DiskQuotaBytes, UncountedBytes = UncountedBytes, CountsAllKeys = CountsAllKeys,
        };
    }

    /// <summary>Captures the current state for a snapshot without copying it. Commands can still be applied in the meantime.</summary>
    public IStateCapture Capture() => Capture(head => new KeyCapture(head, View.Keys.Versions()));

    /// <summary>Captures the state for the node's own snapshot. If the index has files, call <see cref="SealIndex"/> first.</summary>
    public IStateCapture CaptureOwn() =>
        _index.HasFiles ? Capture(head => new FileListCapture(head, View.Index, _agreedIndex, Values, IndexChanges)) : Capture();

    /// <summary>Captures the state with other keys. The function gets the head of the current state.</summary>
    public KeyValueCapture Capture(Func<StateHead, IStateCapture> beginKeys)
    {
        Interlocked.Increment(ref _captures);
        return new KeyValueCapture(View, _writes.Capture(), beginKeys, () => Interlocked.Decrement(ref _captures));
    }

    /// <summary>Starts restoring a snapshot. The current state remains in use until the restored state is installed.</summary>
    /// <param name="current">The current state, if there is one. The restored state shares its unchanged keys and values.</param>
    public KeyValueRestore BeginRestore(KeyValueView? current) => new(this, new(Values, current?.Index));

    /// <inheritdoc cref="BeginRestore(KeyValueView)"/>
    public IStateRestore BeginRestore() => BeginRestore(null);

    /// <summary>
    /// Installs a restored state. Existing views stay valid, because they keep the old index and the old compacted revision.
    /// </summary>
    internal void ReplaceState(
        KeyIndex index, long revision, long compacted, AuthState auth, AlarmSet alarms, int level, PastWrites writes, long agreedIndex = 0)
    {
        _agreedIndex = agreedIndex;
        (_writes, _remembered, _omitted) = (writes, null, default);
        (_auth, _alarms, _level) = (auth, alarms, level);
        (_index, _revision, _compacted) = (index, revision, new CompactedRevision());
        _compacted.Raise(compacted);
        _compacted.RaiseJournals(index.Journals.Compacted);
        _hasVersionsToDrop = true;
        _areLeasesReplaced = true;
        _view = null;
        (_longWrite, _forked, _retry, BlockingValue, IndexFailure) = (null, null, null, null, null);
        ShowWatches();
    }

    /// <summary>Call this method once the state is published. It wakes watches, and hands the new values over for writing.</summary>
    public void Announce()
    {
        Watches.Published = View.Keys;
        Watches.Announce();
        IndexChanges.OnPublished();

        // Space is reclaimed by what the published state reaches, so a value must not be in a file before it is in that state.
        // A forked or blocked command has not added any values yet.
        if (_index.Unwritten.Count == 0 || _longWrite is not null) return;
        Values!.New.Add(_index.Unwritten);
        _index.Unwritten.Clear();
    }

    /// <summary>The current index, including versions that will be dropped. It changes with the next command.</summary>
    internal KeyIndexRoot CurrentIndex => _index.Current;

    public CommandResult Apply(long index, ReadOnlyMemory<byte> command)
    {
        var result = Begin(index, command);
        for (; result is null && _retry is null; result = Continue()) BackgroundWork?.Invoke();
        return result ?? (IndexFailure is { } failure ? throw failure : RefuseBlocked());
    }

    /// <summary>
    /// Applies one committed command. An invalid command produces an error result, never an exception. For a long-running command,
    /// this method returns null and <see cref="Continue"/> applies the rest. Readers see the previous state until the command completes.
    /// </summary>
    /// <param name="index">The log index of the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="isAwaited">Whether a caller is waiting for the result. If not, the response payload may be omitted.</param>
    /// <exception cref="ReleaseTooOldException">The command is unknown.</exception>
    public CommandResult? Begin(long index, ReadOnlyMemory<byte> command, bool isAwaited = true)
    {
        ApplyIndexChanges();
        if (_agreedIndex == 0) _agreedIndex = Math.Max(1, index - 1);
        _answerMemory = isAwaited ? _memory : null;
        _earlierLeaseChanges = _leaseChanges.Count;
        var envelope = WriteEnvelope.Open(command, out _);
        if (!Command.TryDecode(command, out var kind, out var request, out var caller)
            || Commands.GetLevel(kind, AppendBatch.AtLevel(_level, kind, request)) > _level
            || (!envelope.IsEmpty && _level < FeatureLevel.WriteSessions))
        {
            return RefuseUnknown(index, command.Span);
        }

        if (envelope.IsEmpty) return Execute(index, kind, request, caller);
        var (attempt, stranger) = (WriteAttempt.Create(envelope, caller, kind, request), AccessRules.CheckUser(_auth, caller));
        if (_writes.Find(attempt, isAuthenticated: stranger is null) is { } earlier)
        {
            if (_level >= FeatureLevel.KeyedRepeats && _writes.AddRepeat(attempt, index, earlier)) _view = null;
            return earlier;
        }

        // These two errors are not remembered: the sender logs in, or opens a new session, and tries again.
        if ((_writes.Check(attempt, index) ?? stranger) is { } refusal) return refusal.At(_revision);
        _remembered = (attempt, index);
        _answerMemory ??= s_smallAnswers;
        var isFull = attempt.Keyed is not null && _writes.Keys.IsFull;
        return Remember(isFull ? Refusal.TooManyIdempotencyKeys.At(_revision) : Execute(index, kind, request, caller));
    }

    /// <summary>Returns the result of a command if an earlier attempt of it was applied. Any thread can call this.</summary>
    public CommandResult? FindEarlierResult(ReadOnlyMemory<byte> command) =>
        WriteEnvelope.Open(command, out _) is { IsEmpty: false } envelope
        && Command.TryDecode(command, out var kind, out var request, out var caller)
            ? _writes.Find(WriteAttempt.Create(envelope, caller, kind, request), AccessRules.CheckUser(_auth, caller) is null)
            : null;

    private static bool IsWrite(CommandKind kind) =>
        kind is CommandKind.Put or CommandKind.PutBatch or CommandKind.DeleteRange or CommandKind.Txn or CommandKind.Process
        || Command.IsForJournal(kind);

    private CommandResult? Remember(CommandResult? result)
    {
        result = EndOmission(result);
        if (result is null || _remembered is not var (attempt, index)) return result;
        _writes.Add(attempt, index, result);
        (_remembered, _view) = (null, null);
        return result;
    }

    private CommandResult? Execute(long index, CommandKind kind, ReadOnlyMemory<byte> request, in Caller caller)
    {
        request = AppendBatch.AtLevel(_level, kind, request);

        // The checks below read no values. So a write that has met a lost value on one member would pass them on all.
        if (_refusesWrite && IsWrite(kind)) return Refusal.ValueLost.At(_revision);
        if (kind == CommandKind.PutBatch) return PutAll(index, new(request));
        if (!_auth.IsEnabled) return ExecutePermitted(index, kind, request);
        try
        {
            // The permission to use a lease depends on its keys.
            using var reads = DiskReads.Forbid(true);
            if (AccessRules.Check(_auth, caller, kind, request, _index) is { } refusal) return refusal.At(_revision);
        }
        catch (ValueUnavailableException)
        {
            return ForkAccessCheck(_auth, caller, index, kind, request);
        }

        return ExecutePermitted(index, kind, request);
    }

    private CommandResult? ForkAccessCheck(AuthState auth, Caller caller, long index, CommandKind kind, ReadOnlyMemory<byte> request) =>
        Fork((_, fork) => new(AccessRules.Check(auth, caller, kind, request, fork)), () => ExecutePermitted(index, kind, request));

    private CommandResult? ExecutePermitted(long index, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        if (!_alarms.IsEmpty && _alarms.Restrict(kind, request) is { } restriction)
        {
            return restriction.At(_revision);
        }

        var written = _index.VersionsWritten;
        var result = kind switch
        {
            CommandKind.PurgeJournal when JournalPurge.Read(request) is { Revision: > 0 } purge => Purge(index, purge),
            _ when IsWrite(kind) => Write(index, kind, request),
            CommandKind.Compact => Compact(request),
            CommandKind.CompactJournals => CompactJournals(request),
            CommandKind.CompactPast => CompactPast(request),
            CommandKind.LeaseGrant => Grant(request),
            CommandKind.LeaseRevoke => Revoke(request),
            CommandKind.LeasesExpired => Expire(request),
            CommandKind.LeaseTimes => RecordLeaseTimes(request),
            CommandKind.Auth => ChangeAuth(request),
            CommandKind.Alarm => ChangeAlarms(request, isFromCluster: false),
            CommandKind.ClusterAlarm => ChangeAlarms(request, isFromCluster: true),
            CommandKind.SkipRevisions => SkipRevisions(request),
            CommandKind.ForgetWrites => ForgetWrites(index, request),
            CommandKind.GiveUpValues => GiveUp(index, request),
            _ => throw new UnreachableException($"the command set lists {kind}, but the store cannot apply it"),
        };
        if (result is not null) Drop(DropsPerStep + (2 * (_index.VersionsWritten - written)));
        return result;
    }

    /// <summary>Applies the next part of a long-running command. Returns null until the command is complete.</summary>
    public CommandResult? Continue()
    {
        var result = _forked is { } forked ? Adopt(forked) : _retry is null ? WriteStep() : Unblock(_retry);
        if (result is not null) Drop(DropsPerBatch);
        return Remember(result);
    }

    /// <summary>Applies a committed level entry. The level never falls.</summary>
    public void RaiseLevel(long index, int level)
    {
        if (level > Commands.SupportedLevel)
            throw new ReleaseTooOldException(index, $"raises the cluster's feature level to {level}", Commands.SupportedLevel);
        _level = Math.Max(_level, level);
        _view = null;
    }

    /// <summary>
    /// Stops the node, because a newer member may have applied the command. The initial level is an exception: its releases let
    /// programs add any bytes to the log, and answered with an error. Their logs must still replay.
    /// </summary>
    private CommandResult RefuseUnknown(long index, ReadOnlySpan<byte> command) => _level == FeatureLevel.Initial
        ? Refusal.UnknownCommand.At(_revision)
        : throw new ReleaseTooOldException(
            index, command is [var format, var kind, ..] ? $"is an unknown command (format {format}, kind {kind})" : "is not a command",
            Commands.SupportedLevel);

    private CommandResult Compact(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } refusal)
        {
            return refusal.At(_revision);
        }

        if (fields.Revision <= _compacted.Value || fields.Revision > _revision)
        {
            return (fields.Revision > _revision ? Refusal.FutureRevision : Refusal.Compacted).At(_revision);
        }

        CompactTo(Gaps.RoundUp(fields.Revision));
        return Answer(ReadOnlyMemory<byte>.Empty);
    }

    /// <summary>Compacts the events of one revision too. If that is the newest revision, an empty one follows it.</summary>
    private CommandResult CompactPast(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        if (fields.Revision != _compacted.Value) return Refusal.Compacted.At(_revision);
        if (_revision == fields.Revision)
        {
            _revision++;
            _index.History.AddEmptyRevision();
        }

        CompactTo(Gaps.RoundUp(fields.Revision + 1));
        return Answer(default);
    }

    private CommandResult CompactJournals(ReadOnlyMemory<byte> request)
    {
        if (CompactionFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        CompactJournalsTo(fields.Revision);
        return Answer(default);
    }

    private CommandResult Purge(long index, JournalPurge purge)
    {
        if (purge.Revision > _revision) return Refusal.FutureRevision.At(_revision);
        if (purge.Revision > _index.Journals.Compacted) CompactJournalsTo(purge.Revision);
        LastPurge = (Math.Max(LastPurge.Revision, purge.Revision), index);
        return Answer(purge.Report.ToArray());
    }

    private void CompactJournalsTo(long wanted)
    {
        var revision = Math.Clamp(wanted, _index.Journals.Compacted, _revision);
        _compacted.RaiseJournals(revision);
        _index.CompactJournals(revision);
        CompactTo(_compacted.Value);
    }

    private CommandResult ForgetWrites(long index, ReadOnlyMemory<byte> request)
    {
        _view = null;
        return _writes.Forget(request.Span, index)?.At(_revision) ?? Answer(default);
    }

    private void CompactTo(long revision)
    {
        _compacted.Raise(revision);
        _hasVersionsToDrop = true;
        _view = null;
        Drop(DropsPerBatch);
    }

    // Frees compacted versions. The timing is invisible to clients, because reads and digests already ignore those versions.
    private void Drop(long limit)
    {
        if (_index.HasFiles)
        {
            if (_hasVersionsToDrop && limit >= DropsPerBatch) ReleaseCompacted();
            return;
        }

        // Postpone the cleanup while a snapshot is being written, because the snapshot may still need the versions.
        if (!_hasVersionsToDrop || Volatile.Read(ref _captures) > 0)
        {
            return;
        }

        // Watches often lag by a few revisions. Keep the versions that they still need, unless space is short.
        var hasFiles = _index.Sizes.DiskBytes > 0;
        var oldest = IsNearQuota ? _compacted.Value : Math.Min(_compacted.Value, Watches.GetOldestNeeded(_revision, isExact: hasFiles));
        var dropped = _index.Compactor.Drop(oldest, limit);

        // Also free the values that were overwritten or deleted exactly at the compaction revision. Otherwise, compacting right after a
        // large delete would free no space, and puts could be refused until the next compaction.
        if (dropped < limit && (hasFiles || IsNearQuota)) dropped += _index.Compactor.DropBeforeOldest(limit - dropped);
        dropped += _index.Compactor.DropJournals(limit - dropped);
        _hasVersionsToDrop = dropped == limit || oldest < _compacted.Value;

        // Discard the cached view, so that the removed versions can be garbage-collected.
        if (dropped > 0)
        {
            _view = null;
        }
    }

    private KeyValueView CreateView() => new(_index.Freeze(), _revision, _compacted, _answerLimitBytes, _memory)
    {
        Auth = _auth,
        Alarms = _alarms,
        Level = _level,
        Writes = _writes.Summary,
        QuotaBytes = QuotaBytes,
        Gaps = Gaps.Since(_compacted.Value),
    };

    private void AdvanceRevision()
    {
        _revision++;
        _index.History.Close();
        _view = null;
    }

    private CommandResult ToResult(EncodedAnswer answer) =>
        answer.IsWritten || _answerMemory is null ? Answer(answer.Bytes) : Refusal.AnswerLost.At(_revision);

    private CommandResult Answer(ReadOnlyMemory<byte> payload) => new(0, null, _revision, payload);
}
