using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Applies a <see cref="PutBatch"/>, a log entry that combines several independent puts. Each put has the same effect and result as in an
/// entry of its own.
/// </summary>
/// <remarks>
/// A snapshot cannot be taken in the middle of an entry, so the puts must not be interrupted by a disk read. All reads therefore happen
/// beforehand, in <see cref="FindReplaced"/>. The response lists only the puts that failed or were duplicates.
/// </remarks>
internal struct PutBatchApplier(KeyIndex keys, AuthState auth, AlarmSet alarms, DeduplicationTables deduplication, long revision)
{
    /// <summary>The results of the puts that failed or were duplicates, by position in the batch.</summary>
    private List<(int Position, CommandResult Result)>? _explicitResults;
    private int _position;

    /// <summary>The store's revision after the puts that have been applied so far.</summary>
    public long Revision { get; private set; } = revision;

    /// <summary>
    /// Returns, for each put, the live version that it replaces in the LSM layers below the memtable. The array is empty if no put replaces
    /// one.
    /// </summary>
    /// <exception cref="Durability.Values.ValueUnavailableException">A block of an SSTable is not available.</exception>
    public static KeyVersion?[] FindReplaced(KeyIndex keys, PutBatch batch)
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

    public CommandResult Execute(long index, PutBatch batch, ReadOnlySpan<KeyVersion?> replaced)
    {
        foreach (var command in batch)
        {
            var explicitResult = PutBatch.TryRead(command, out var put)
                ? PutOnce(index, put, replaced.IsEmpty ? null : replaced[_position])
                : Rejection.MalformedMessage.At(Revision);
            if (explicitResult is not null) (_explicitResults ??= []).Add((_position, explicitResult));
            _position++;
        }

        return new(0, null, Revision, PutResults.Encode(_explicitResults));
    }

    /// <summary>
    /// Applies a put unless it is a duplicate. Returns null on success, a rejection on failure, and the original result for a duplicate.
    /// </summary>
    private CommandResult? PutOnce(long index, in BatchedPut put, KeyVersion? replaced)
    {
        // A put without a session sequence number cannot be deduplicated.
        if (put.Number is null) return Put(put, replaced);
        var attempt = new WriteAttempt(put.Caller.User ?? "", put.Number, Keyed: null);
        if (deduplication.Find(attempt, isAuthenticated: false) is { } earlier) return earlier;
        if ((deduplication.Check(attempt, index) ?? AccessRules.CheckUser(auth, put.Caller)) is { } rejection)
            return rejection.At(Revision);
        var failure = Put(put, replaced);
        deduplication.Add(attempt, index, failure ?? new(0, null, Revision, default));
        return failure;
    }

    /// <summary>Applies a put in a revision of its own. Returns null on success, or a rejection.</summary>
    private CommandResult? Put(in BatchedPut put, KeyVersion? replaced)
    {
        var rejection = AccessRules.Check(auth, put.Caller, CommandKind.Put, put.Request, keys)
            ?? alarms.Restrict(CommandKind.Put, put.Request);
        if (rejection is not null) return rejection.At(Revision);
        keys.PutOver(replaced, put.Fields.Key.Span, put.Fields.Value, ++Revision);
        keys.History.Close();
        return null;
    }
}
