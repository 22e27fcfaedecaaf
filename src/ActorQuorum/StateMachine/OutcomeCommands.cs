using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies the outcomes of processors to the <see cref="KeyValueStore"/>. A processor is a user-defined command handler that runs on the
/// leader, which logs its outcome (its writes and its result), so no handler is called here.
/// </summary>
/// <remarks>
/// Each command in a batch of outcomes gets its own revision and result, and is still checked for duplicates, permissions and alarms. All
/// index reads happen first, so that a disk read cannot interrupt the writes halfway through the log entry.
/// </remarks>
internal sealed class OutcomeCommands(StoreState state, CurrentCommand current, WriteDeduplicator retries)
{
    private (long Index, OutcomeBatch? Batch)? _cachedBatch;

    /// <summary>Reassembles a batch that was too large for one log entry.</summary>
    public OutcomeParts Parts { get; } = new();

    /// <summary>
    /// The results of the last batch, by position. Null means that the command had no effect and must be evaluated again.
    /// </summary>
    public CommandResult?[] Results { get; private set; } = [];

    /// <summary>
    /// Returns the batch that the log entry at <paramref name="index"/> completes, or null if more parts must follow. The result is cached,
    /// so this can be called before the entry is applied.
    /// </summary>
    public OutcomeBatch? Read(long index, ReadOnlyMemory<byte> request)
    {
        if (_cachedBatch?.Index != index) _cachedBatch = (index, Parts.Add(index, request));
        return _cachedBatch.Value.Batch;
    }

    public CommandResult? Apply(long index, ReadOnlyMemory<byte> request)
    {
        var batch = Read(index, request);
        _cachedBatch = null;
        Results = [];
        if (batch is null) return state.Succeed();
        Queue<KeyVersion?> replaced;
        try
        {
            using var reads = DiskReads.Forbid();
            replaced = FindReplaced(state.Index, batch);
        }
        catch (ValueUnavailableException)
        {
            return current.RunOnFork((_, fork) => FindReplaced(fork, batch), found => ApplyAll(index, batch, found));
        }

        return ApplyAll(index, batch, replaced);
    }

    /// <summary>
    /// Returns, for each write, the live version that it replaces in the LSM layers below the memtable (<see cref="KeyIndex.Older"/>). The
    /// queue is empty if there are no such layers.
    /// </summary>
    private static Queue<KeyVersion?> FindReplaced(KeyIndex keys, OutcomeBatch batch) => keys.Older.IsEmpty
        ? []
        : new(batch.Outcomes.SelectMany(outcome => outcome.Writes).Select(write => keys.FindBelowTree(write.Key.Span)));

    private CommandResult ApplyAll(long index, OutcomeBatch batch, Queue<KeyVersion?> replaced)
    {
        Results = new CommandResult?[batch.Outcomes.Count];
        for (var position = 0; position < Results.Length; position++)
        {
            var outcome = batch.Outcomes[position];
            var overridingResult = Check(index, outcome.Command.Memory);
            var result = overridingResult ?? ApplyOutcome(outcome, replaced);
            if (result is null) retries.Abandon();
            else retries.End(result);
            Results[position] = result;

            // If this outcome's writes were not applied (it was a duplicate, or was rejected), skip the rest of the batch, because the
            // leader ran the later handlers on top of those writes. Their results stay null, so they are evaluated again.
            if (outcome.Writes.Count > 0 && (overridingResult is not null || result is not { IsSuccess: true })) break;
        }

        return state.Succeed();
    }

    /// <summary>Returns the original result of a duplicate command, or a rejection. Returns null if the command may take effect.</summary>
    private CommandResult? Check(long index, ReadOnlyMemory<byte> command)
    {
        if (!Command.TryDecode(command, out var kind, out var request, out var caller)) return state.Reject(Rejection.MalformedMessage);
        var envelope = WriteEnvelope.Open(command, out _);
        var earlierResult = envelope.IsEmpty ? null : retries.Begin(index, WriteAttempt.Create(envelope, caller, kind, request), caller);
        return earlierResult ?? (AccessRules.CheckRoot(state.Auth, caller) ?? state.Alarms.Restrict(kind, request))?.At(state.Revision);
    }

    /// <summary>
    /// Applies the logged writes in one revision. Returns null if the leader ran no handler, because it expected <see cref="Check"/> to
    /// supply the result (for example for a duplicate) and that has not happened.
    /// </summary>
    private CommandResult? ApplyOutcome(CommandOutcome outcome, Queue<KeyVersion?> replaced)
    {
        if (outcome.Source == OutcomeSource.Store) return null;
        if (outcome.Code != 0) return state.Reject(new(outcome.Code, outcome.Error));
        var keys = state.Index;
        foreach (var write in outcome.Writes)
        {
            replaced.TryDequeue(out var below);
            if (!write.IsDelete) keys.PutOver(below, write.Key.Span, write.Value.Memory, state.Revision + 1);
            else keys.DeleteOver(below, write.Key.Span, state.Revision + 1);
        }

        if (keys.History.Pending.Count > 0) state.AdvanceRevision();
        return state.Succeed(outcome.Result.Memory);
    }
}
