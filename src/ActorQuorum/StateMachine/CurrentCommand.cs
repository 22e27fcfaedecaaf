using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Tracks the command that the <see cref="KeyValueStore"/> is applying, so that a slow command can be suspended and resumed.
/// </summary>
/// <remarks>
/// Most commands complete synchronously. A command returns null and registers a continuation here in three cases: it is expensive or reads
/// the disk, and so runs on another thread against a fork (a copy-on-write copy) of the key index; it is blocked until corrupt data is
/// repaired; or it changed so many keys that its revision is closed in steps. The owner runs <see cref="BackgroundWork"/>, if any, and
/// calls <see cref="Continue"/> until it gets a result. Readers see the previous state until then.
/// </remarks>
internal sealed class CurrentCommand(StoreState state, StoreLimits limits)
{
    /// <summary>Limits one step to about two milliseconds, because other actors share the thread.</summary>
    private const int ChangesPerStep = 2000;

    private static readonly Rejection s_responseCorrupt =
        new(GrpcCode.Unavailable, $"{EtcdErrors.TookEffect}, but its answer contains a lost value; see `aq status`");

    private Continuation? _continuation;

    /// <summary>The budget for the response. Null if no caller is waiting for it.</summary>
    public MemoryBudget? ResponseMemory { get; set; }

    /// <summary>
    /// Whether a blocked command is being retried without building its response. That can unblock a command that needs the corrupt value
    /// only for its response, such as a put that returns the previous value. The command's effect stays the same.
    /// </summary>
    public bool IsResponseOmitted { get; set; }

    public bool IsUnfinished => _continuation is not null;

    /// <summary>Work that must run once, on any thread, before the command continues. Usually null.</summary>
    public Action? BackgroundWork => _continuation?.BackgroundWork;

    /// <summary>The corrupt value that blocks the command, or null. <see cref="Continue"/> retries the command.</summary>
    public StoredValue? BlockingValue => _continuation?.Corruption?.Value;

    /// <summary>The corruption in an SSTable that blocks the command, or null.</summary>
    public IOException? IndexFailure => BlockingValue is null ? _continuation?.Corruption : null;

    /// <summary>
    /// Whether no command is in the middle of editing the index. A blocked command counts as idle, because it has changed nothing.
    /// </summary>
    public bool IsIndexIdle => _continuation is null or { Corruption: not null };

    /// <summary>Whether the index has edits that readers cannot see yet, in which case the command can no longer be rejected.</summary>
    public bool HasChangedKeys => _continuation is { HasChangedKeys: true };

    /// <summary>
    /// The inputs for applying a write: the current revision, the oldest readable revision, the skipped revisions and the response limits.
    /// </summary>
    public WriteContext Context => new(state.Revision, state.Compacted.Watermark, state.Gaps, limits.MaxResponseBytes, UsableMemory);

    private MemoryBudget? UsableMemory => IsResponseOmitted ? null : ResponseMemory;

    /// <summary>Runs the continuation. Returns null if the command is still unfinished afterwards.</summary>
    public CommandResult? Continue()
    {
        var continuation = _continuation ?? throw new InvalidOperationException("No command is unfinished.");
        _continuation = null;
        return continuation.Next();
    }

    /// <summary>Drops the continuation of a command that has changed nothing, or whose state is being replaced.</summary>
    public void Abandon() => _continuation = null;

    /// <summary>
    /// Suspends the command until work that is expensive or reads the disk has run on another thread. Always returns null.
    /// </summary>
    /// <param name="work">
    /// Receives a fork of the index. If it encounters corrupt data, the command is blocked and the work is retried later.
    /// </param>
    /// <param name="then">Continues the command with the work's result, on the store's thread.</param>
    public CommandResult? RunOnFork<T>(Func<WriteContext, KeyIndex, T> work, Func<T, CommandResult?> then)
    {
        state.PinView();
        var fork = state.Index.Fork(state.Values?.Options);
        var context = Context;
        Func<CommandResult?> next = () => throw new InvalidOperationException("The background work of the command has not run.");
        _continuation = new(() => next()) { BackgroundWork = Run };
        return null;

        void Run()
        {
            try
            {
                var result = work(context, fork);
                next = () => then(result);
            }
            catch (ValueUnavailableException failure)
            {
                next = () => Block(failure, () => RunOnFork(work, then));
            }
        }
    }

    /// <summary>Like <see cref="RunOnFork"/>, but the store afterwards adopts the edits that were made to the fork.</summary>
    public CommandResult? WriteOnFork(Func<WriteContext, KeyIndex, WriteOutcome> write) => RunOnFork(
        (context, fork) =>
        {
            var outcome = write(context, fork);
            fork.CompleteFork();
            return (Fork: fork, Outcome: outcome);
        },
        written => Adopt(written.Fork, written.Outcome));

    /// <summary>Suspends a command that has changed nothing until a corrupt value or SSTable is repaired. Always returns null.</summary>
    public CommandResult? Block(ValueUnavailableException failure, Func<CommandResult?> retry)
    {
        if (failure.Problem != ValueProblem.Corrupt)
            throw new InvalidOperationException("A file of the current state has been freed.", failure);
        state.PinView();
        _continuation = new(retry) { Corruption = failure };
        return null;
    }

    /// <summary>
    /// Completes a write whose edits are already in the index: advances the store's revision if a key changed, and returns the write's
    /// result.
    /// </summary>
    public CommandResult Complete(in WriteOutcome outcome)
    {
        if (outcome.HasChanged) state.AdvanceRevision();
        if (outcome.Rejection is { } rejection) return state.Reject(rejection);

        // A response that was not built is an error only if a caller wanted it, in which case it did not fit into the memory budget.
        return outcome.Response.IsWritten || UsableMemory is null
            ? state.Succeed(outcome.Response.Bytes)
            : state.Reject(Rejection.ResponseLost);
    }

    /// <summary>
    /// Returns the result to send to the caller. If the response was omitted, that is an error saying that the command took effect, so that
    /// the caller does not mistake it for an empty response.
    /// </summary>
    public CommandResult End(CommandResult result)
    {
        var isLost = IsResponseOmitted && result.IsSuccess;
        IsResponseOmitted = false;
        return isLost ? s_responseCorrupt.At(result.Revision) : result;
    }

    /// <summary>Makes the edits of a fork the store's revision in progress, and starts to close that revision.</summary>
    private CommandResult? Adopt(KeyIndex fork, WriteOutcome outcome)
    {
        if (!outcome.HasChanged) return Complete(outcome);
        state.Index.Adopt(fork);
        state.UpdateWatchSource();
        return CloseInSteps(outcome);
    }

    /// <summary>
    /// Moves the next <see cref="ChangesPerStep"/> changes into the history that watches read. Returns null while changes remain.
    /// </summary>
    private CommandResult? CloseInSteps(WriteOutcome outcome)
    {
        if (state.Index.History.Close(ChangesPerStep)) return Complete(outcome);
        _continuation = new(() => CloseInSteps(outcome)) { HasChangedKeys = true };
        return null;
    }

    private sealed record Continuation(Func<CommandResult?> Next)
    {
        public Action? BackgroundWork { get; init; }

        public ValueUnavailableException? Corruption { get; init; }

        public bool HasChangedKeys { get; init; }
    }
}
