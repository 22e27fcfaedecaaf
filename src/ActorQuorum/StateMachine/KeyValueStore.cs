using System.Collections.Immutable;
using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The replicated state machine: an MVCC key-value store with etcd's semantics, to which every member applies the committed Raft log. A put
/// increments the store's revision, and so does a delete that matches a key. A transaction increments it once for all its writes. A deleted
/// key keeps its history behind a tombstone.
/// </summary>
/// <remarks>
/// This class checks what all commands have in common (the cluster's feature level, duplicates, permissions and alarms), and then
/// dispatches to the component that implements the command. The owner calls <see cref="Begin"/> for each entry, <see cref="Continue"/>
/// while the command is unfinished, and then <see cref="Publish"/> and <see cref="NotifyPublished"/> to make the new state visible. One
/// thread applies commands, and any thread can read the immutable <see cref="View"/>.
/// </remarks>
internal sealed class KeyValueStore
{
    private readonly StoreState _state;
    private readonly KeyWrites _keys;
    private readonly PutBatchApplier _putBatches;
    private readonly ClusterCommands _cluster;
    private readonly LostValueCommands _losses;

    /// <summary>True while <see cref="RejectAndDiscardLostValues"/> runs a command only to produce its rejection.</summary>
    private bool _isRejectingWrite;

    /// <param name="responseLimitBytes">The maximum response size. It must be the same on all nodes, so only tests change it.</param>
    /// <param name="processors">The processors (user-defined command handlers), or null.</param>
    /// <param name="memory">The memory budget for responses. It is unlimited by default.</param>
    public KeyValueStore(
        long responseLimitBytes = KeyValueResponseEncoder.SizeLimitBytes, ProcessorSet? processors = null, MemoryBudget? memory = null)
    {
        Handlers = processors ?? ProcessorSet.None;
        Limits = new(responseLimitBytes, memory ?? MemoryBudget.Unlimited);
        _state = new(Limits);
        Current = new(_state, Limits);
        Space = new(_state, Limits);
        Retries = new(_state, Current);
        Compactions = new(_state, Space, Current);
        Files = new(_state, Current, Compactions);
        _keys = new(_state, Current, Handlers);
        _putBatches = new(_state, Current);
        Outcomes = new(_state, Current, Retries);
        Leases = new(_state, Current, _keys);
        _cluster = new(_state, Compactions, Leases);
        _losses = new(_state, Current, Compactions);
    }

    /// <summary>
    /// The command kinds that this release knows, and the feature level (the cluster-wide protocol version) that each requires.
    /// </summary>
    public CommandSet Commands { get; init; } = CommandSet.Current;

    /// <summary>The processors, which are user-defined command handlers.</summary>
    public ProcessorSet Handlers { get; }

    /// <summary>The names of the processors.</summary>
    public ImmutableArray<string> Processors => Handlers.Names;

    /// <summary>Applies the writes and results that processors produced on the leader.</summary>
    public OutcomeCommands Outcomes { get; }

    public StoreLimits Limits { get; }

    public CurrentCommand Current { get; }

    public StoreSpace Space { get; }

    public WriteDeduplicator Retries { get; }

    public Compactions Compactions { get; }

    public StoreFiles Files { get; }

    public LeaseCommands Leases { get; }

    public WatchHub Watches => _state.Watches;

    /// <summary>Where large values are written. Null keeps them in memory. Set it while the store is empty.</summary>
    public ValueStore? Values
    {
        get => _state.Values;
        set => _state.SetValues(value);
    }

    /// <summary>The state after the last complete command. It is immutable, and any thread can read it.</summary>
    public KeyValueView View => _state.View;

    /// <summary>The mutable key index, including compacted versions that have not been freed yet. The next command changes it.</summary>
    public KeyIndex Index => _state.Index;

    /// <inheritdoc cref="KeyIndex.DeferredBytes"/>
    public long DeferredIndexBytes => Index.DeferredBytes;

    public long Revision => _state.Revision;

    /// <summary>The oldest revision that can be read, or -1 before the first compaction.</summary>
    public long Compacted => _state.Compacted.Value;

    /// <summary>The revision numbers that the store has skipped, for example after a restore.</summary>
    public RevisionGaps Gaps => _state.Gaps;

    /// <summary>The cluster's feature level after the last applied entry. Any thread can read it.</summary>
    public int Level => _state.Level;

    /// <summary>Applies a command synchronously, running any background work on the calling thread.</summary>
    public CommandResult Apply(long index, ReadOnlyMemory<byte> command)
    {
        var result = Begin(index, command);
        while (result is null && !Current.IsIndexIdle)
        {
            Current.BackgroundWork?.Invoke();
            result = Continue();
        }

        return result ?? (Current.IndexFailure is { } failure ? throw failure : RejectBlocked());
    }

    /// <summary>Applies one committed command. An invalid command produces an error result, never an exception.</summary>
    /// <param name="index">The log index of the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="isAwaited">Whether a caller is waiting for the result. If not, the response payload may be omitted.</param>
    /// <returns>The result, or null if <see cref="Continue"/> must apply the rest.</returns>
    /// <exception cref="ReleaseTooOldException">The command is unknown.</exception>
    public CommandResult? Begin(long index, ReadOnlyMemory<byte> command, bool isAwaited = true)
    {
        Files.ApplyIndexChanges();

        // AgreedIndex is the log index from which other members' snapshots are known to have the same history as this state. Zero means
        // that no snapshot has supplied it, so it starts just before this entry.
        if (_state.AgreedIndex == 0) _state.AgreedIndex = Math.Max(1, index - 1);
        Current.ResponseMemory = isAwaited ? Limits.Memory : null;
        Leases.OnCommandBegins();

        // The envelope holds the session number or idempotency key by which a retry is recognized. Below, a command counts as unknown if it
        // cannot be decoded, if its kind needs a higher feature level, or if it has an envelope before the level allows one.
        var envelope = WriteEnvelope.Open(command, out _);
        if (!Command.TryDecode(command, out var kind, out var request, out var caller)
            || Commands.GetLevel(kind, JournalCommands.AtLevel(Level, kind, request)) > Level
            || (!envelope.IsEmpty && Level < FeatureLevel.WriteSessions))
        {
            return RejectUnknown(index, command.Span);
        }

        var earlierResult = envelope.IsEmpty ? null : Retries.Begin(index, WriteAttempt.Create(envelope, caller, kind, request), caller);
        if (earlierResult is not null) return End(earlierResult);
        var written = Index.VersionsWritten;
        if (Execute(index, kind, JournalCommands.AtLevel(Level, kind, request), caller) is not { } result) return null;
        Compactions.OnCommandApplied(Index.VersionsWritten - written);
        return End(result);
    }

    /// <summary>Applies the next part of an unfinished command. Returns null until the command is complete.</summary>
    public CommandResult? Continue()
    {
        if (Current.Continue() is not { } result) return null;
        Compactions.FreeBatch();
        return End(result);
    }

    /// <summary>
    /// Fails a command that is blocked on a corrupt value. This is safe only in a single-member cluster, because other members would apply
    /// the command.
    /// </summary>
    public CommandResult RejectBlocked()
    {
        Current.Abandon();
        return End(_state.Reject(Rejection.ValueLost));
    }

    /// <summary>
    /// Rejects a write that needs a value which no member has any more, even if this member could apply it, and discards the lost values
    /// instead. <see cref="Continue"/> completes the operation.
    /// </summary>
    /// <param name="index">The log index of the command.</param>
    /// <param name="command">The command. It may already have begun, but no background work may be running.</param>
    /// <param name="lost">The key and revision of each lost value.</param>
    public CommandResult? RejectAndDiscardLostValues(
        long index, ReadOnlyMemory<byte> command, IEnumerable<(byte[] Key, long Revision)> lost)
    {
        var hasBegun = Current.IsUnfinished;
        Current.Abandon();
        Leases.OnCommandBegins();
        return _losses.DiscardInsteadOfWrite(lost, () =>
        {
            _isRejectingWrite = true;
            var result = hasBegun ? RejectBlocked() : Begin(index, command);
            _isRejectingWrite = false;
            return result;
        });
    }

    /// <summary>Applies a committed log entry that raises the cluster's feature level. The level never decreases.</summary>
    public void RaiseLevel(long index, int level)
    {
        if (level > Commands.SupportedLevel)
            throw new ReleaseTooOldException(index, $"raises the cluster's feature level to {level}", Commands.SupportedLevel);
        if (Level < FeatureLevel.PrivateTokenKey && level >= FeatureLevel.PrivateTokenKey) DiscardTokenKey();
        _state.SetLevel(Math.Max(Level, level));
    }

    /// <summary>
    /// Prepares a state that is about to become a backup or a new cluster, so that the two never share the key that signs login tokens.
    /// Setting another key needs a feature level, so this raises the level if authentication is enabled.
    /// </summary>
    public void DetachTokenKey(long index)
    {
        if (_state.Auth.IsEnabled) RaiseLevel(index, FeatureLevel.PrivateTokenKey);
        DiscardTokenKey();
    }

    /// <summary>Returns the immutable state that readers should see once the log is applied up to the given entry.</summary>
    public PublishedState Publish(long appliedIndex, long appliedTerm)
    {
        Files.ApplyIndexChanges();
        return new(appliedIndex, appliedTerm, View, Space.SizeBytes, Limits.QuotaBytes, Compactions.FindRevisionToCompact(),
            Compactions.IsFreeing)
        {
            DiskQuotaBytes = Limits.DiskQuotaBytes, UncountedBytes = Space.UncountedBytes, CountsAllKeys = Space.CountsAllKeys,
        };
    }

    /// <summary>
    /// Wakes the watches and queues new large values for writing to value files. Call it after the result of <see cref="Publish"/> has
    /// become visible to readers.
    /// </summary>
    public void NotifyPublished()
    {
        Watches.NotifyChanges(View.Keys, View.Revision);
        Files.OnPublished();
    }

    /// <summary>Starts restoring a snapshot. The current state remains in use until the restored state is installed.</summary>
    /// <param name="current">The current state, if there is one. The restored state shares its unchanged keys and values.</param>
    public KeyValueRestore BeginRestore(KeyValueView? current = null) => new(this, new(Values, current?.Index));

    /// <summary>Installs a restored state, and drops an unfinished command.</summary>
    public void ReplaceState(RestoredState restored)
    {
        Current.Abandon();
        Current.IsResponseOmitted = false;
        Retries.Abandon();
        _state.Replace(restored);
        Compactions.OnStateReplaced();
        Leases.OnStateReplaced();
    }

    private void DiscardTokenKey()
    {
        if (!_state.Auth.TokenKey.IsEmpty) _state.SetAuth(_state.Auth.WithTokenKey(default));
    }

    private CommandResult? Execute(long index, CommandKind kind, ReadOnlyMemory<byte> request, in Caller caller)
    {
        // Another member has found that this write needs a lost value, so every member must reject it. That member had passed the checks in
        // Begin, which read no values, so all members reach this line and produce the same result.
        if (_isRejectingWrite && KeyWrites.Handles(kind)) return _state.Reject(Rejection.ValueLost);

        // A batch of puts or of processor outcomes checks permissions itself, because each command in it has its own caller.
        if (kind == CommandKind.PutBatch) return _putBatches.Apply(index, new(request));
        if (kind == CommandKind.Outcomes) return Outcomes.Apply(index, request);
        if (!_state.Auth.IsEnabled) return Dispatch(index, kind, request);
        try
        {
            // Checking access to a lease reads the lease's keys. This thread must not wait for the disk, so if the keys are not cached, the
            // check is repeated on another thread, against a fork (a copy-on-write copy) of the index.
            using var reads = DiskReads.Forbid();
            if (AccessRules.Check(_state.Auth, caller, kind, request, Index) is { } rejection) return _state.Reject(rejection);
        }
        catch (ValueUnavailableException)
        {
            return CheckAccessOnFork(caller, index, kind, request);
        }

        return Dispatch(index, kind, request);
    }

    private CommandResult? CheckAccessOnFork(Caller caller, long index, CommandKind kind, ReadOnlyMemory<byte> request) =>
        Current.RunOnFork(
            (_, fork) => AccessRules.Check(_state.Auth, caller, kind, request, fork),
            rejection => rejection is null ? Dispatch(index, kind, request) : _state.Reject(rejection));

    private CommandResult? Dispatch(long index, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        if (_state.Alarms.Restrict(kind, request) is { } restriction) return _state.Reject(restriction);
        return kind switch
        {
            CommandKind.PurgeJournal when JournalPurge.Read(request) is { Revision: > 0 } purge => Compactions.Purge(index, purge),
            _ when KeyWrites.Handles(kind) => _keys.Write(index, kind, request),
            CommandKind.Compact => Compactions.Compact(request),
            CommandKind.CompactJournals => Compactions.CompactJournals(request),
            CommandKind.CompactPast => Compactions.CompactPast(request),
            CommandKind.LeaseGrant => Leases.Grant(request),
            CommandKind.LeaseRevoke => Leases.Revoke(request),
            CommandKind.LeasesExpired => Leases.Expire(request),
            CommandKind.LeaseTimes => Leases.RecordRemainingTimes(request),
            CommandKind.Auth => _cluster.ChangeAuth(request),
            CommandKind.Alarm => _cluster.ChangeAlarms(request, isFromCluster: false),
            CommandKind.ClusterAlarm => _cluster.ChangeAlarms(request, isFromCluster: true),
            CommandKind.SkipRevisions => _cluster.SkipRevisions(request),
            CommandKind.ForgetWrites => Retries.ForgetWrites(index, request),
            CommandKind.GiveUpValues => _losses.Discard(index, request),
            _ => throw new UnreachableException($"the command set lists {kind}, but the store cannot apply it"),
        };
    }

    private CommandResult End(CommandResult result)
    {
        result = Current.End(result);
        Retries.End(result);
        return result;
    }

    /// <summary>
    /// Handles an unknown command by throwing, which stops the node: a member with a newer release may have applied the command, so
    /// skipping it could make the members diverge. At the initial feature level it returns an error instead, because a log of that level
    /// can hold arbitrary bytes from applications, and must still replay.
    /// </summary>
    private CommandResult RejectUnknown(long index, ReadOnlySpan<byte> command) => Level == FeatureLevel.Initial
        ? _state.Reject(Rejection.UnknownCommand)
        : throw new ReleaseTooOldException(
            index, command is [var format, var kind, ..] ? $"is an unknown command (format {format}, kind {kind})" : "is not a command",
            Commands.SupportedLevel);
}
