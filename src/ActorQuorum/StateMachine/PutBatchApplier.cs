using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies a <see cref="PutBatch"/>, a log entry that combines several independent puts. Each put has the same effect and result as in an
/// entry of its own.
/// </summary>
/// <remarks>
/// A snapshot cannot be taken in the middle of an entry, so the puts must not be interrupted by a disk read. All reads therefore happen
/// beforehand, in <see cref="FindReplaced"/>. The response lists only the puts that failed or were duplicates.
/// </remarks>
internal sealed class PutBatchApplier(StoreState state, CurrentCommand current)
{
    /// <summary>Applies the batch at log index <paramref name="index"/>. Returns null if the reads continue on another thread.</summary>
    public CommandResult? Apply(long index, PutBatch batch)
    {
        KeyVersion?[] replaced;
        try
        {
            using var reads = DiskReads.Forbid();
            replaced = FindReplaced(state.Index, batch);
        }
        catch (ValueUnavailableException)
        {
            return FindReplacedOnFork(index, batch);
        }

        return PutAll(index, batch, replaced);
    }

    /// <summary>
    /// Returns, for each put, the live version that it replaces in the LSM layers below the memtable. The array is empty if no put replaces
    /// one.
    /// </summary>
    /// <exception cref="ValueUnavailableException">A block of an SSTable is not available.</exception>
    private static KeyVersion?[] FindReplaced(KeyIndex keys, PutBatch batch)
    {
        KeyVersion?[] replaced = [];
        var position = 0;
        foreach (var command in batch)
        {
            if (PutBatch.TryRead(command, out var put) && keys.FindBelowTree(put.Fields.Key.Span) is { } version)
            {
                if (replaced.Length == 0) replaced = new KeyVersion?[batch.Count()];
                replaced[position] = version;
            }

            position++;
        }

        return replaced;
    }

    // This is a separate method, so that the fast path does not allocate the closure.
    private CommandResult? FindReplacedOnFork(long index, PutBatch batch) =>
        current.RunOnFork((_, fork) => FindReplaced(fork, batch), replaced => PutAll(index, batch, replaced));

    private CommandResult PutAll(long index, PutBatch batch, ReadOnlySpan<KeyVersion?> replaced)
    {
        // The results of the puts that failed or were duplicates, by position in the batch.
        List<(int Position, CommandResult Result)>? explicitResults = null;
        var position = 0;
        foreach (var command in batch)
        {
            var explicitResult = PutBatch.TryRead(command, out var put)
                ? PutOnce(index, put, replaced.IsEmpty ? null : replaced[position])
                : state.Reject(Rejection.MalformedMessage);
            if (explicitResult is not null) (explicitResults ??= []).Add((position, explicitResult));
            position++;
        }

        // Even a put that fails can change the deduplication tables.
        state.MarkChanged();
        return state.Succeed(PutResults.Encode(explicitResults));
    }

    /// <summary>
    /// Applies a put unless it is a duplicate. Returns null on success, a rejection on failure, and the original result for a duplicate.
    /// </summary>
    private CommandResult? PutOnce(long index, in BatchedPut put, KeyVersion? replaced)
    {
        // A put without a session sequence number cannot be deduplicated.
        if (put.Number is null) return Put(put, replaced);
        var attempt = new WriteAttempt(put.Caller.User ?? "", put.Number, Keyed: null);
        var writes = state.Writes;
        if (writes.Find(attempt, isAuthenticated: false) is { } earlier) return earlier;
        if ((writes.Check(attempt, index) ?? AccessRules.CheckUser(state.Auth, put.Caller)) is { } rejection)
            return state.Reject(rejection);
        var failure = Put(put, replaced);
        writes.Add(attempt, index, failure ?? state.Succeed());
        return failure;
    }

    /// <summary>Applies a put in a revision of its own. Returns null on success, or a rejection.</summary>
    private CommandResult? Put(in BatchedPut put, KeyVersion? replaced)
    {
        var rejection = AccessRules.Check(state.Auth, put.Caller, CommandKind.Put, put.Request, state.Index)
            ?? state.Alarms.Restrict(CommandKind.Put, put.Request);
        if (rejection is not null) return state.Reject(rejection);
        state.Index.PutOver(replaced, put.Fields.Key.Span, put.Fields.Value, state.Revision + 1);
        state.AdvanceRevision();
        return null;
    }
}
