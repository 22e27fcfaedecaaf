using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>
/// The command that is being applied. Most commands end at once. Any other returns null and leaves a continuation here: it runs on another
/// thread, waits for damaged data, or closes a large revision in steps. Readers see the previous state until the command is complete.
/// </summary>
internal sealed class CurrentCommand(StoreState state, StoreLimits limits)
{
    /// <summary>Other actors share the thread. A step of this many changes takes about two milliseconds.</summary>
    private const int ChangesPerStep = 2000;

    private const int Unavailable = 14;

    private static readonly Refusal s_answerDamaged =
        new(Unavailable, $"{EtcdErrors.TookEffect}, but its answer contains a lost value; see `aq status`");

    private Continuation? _rest;

    /// <summary>The budget for the response. Null if no caller is waiting for it.</summary>
    public MemoryBudget? AnswerMemory { get; set; }

    /// <summary>Whether a blocked command is being tried without its answer. The effect of a command never depends on that.</summary>
    public bool IsAnswerOmitted { get; set; }

    public bool IsUnfinished => _rest is not null;

    /// <summary>Work that must run once, on any thread, before the command continues. Usually null.</summary>
    public Action? BackgroundWork => _rest?.BackgroundWork;

    /// <summary>The damaged value that the command needs, or null. Continuing tries the command again.</summary>
    public StoredValue? BlockingValue => _rest?.Damage?.Value;

    /// <summary>The damage in an index file that the command waits for, or null.</summary>
    public IOException? IndexFailure => BlockingValue is null ? _rest?.Damage : null;

    /// <summary>Whether no command is editing the index. A blocked one has changed nothing.</summary>
    public bool IsIndexAtRest => _rest is null or { Damage: not null };

    /// <summary>Whether the index has edits that readers cannot see yet. The command can then no longer be refused.</summary>
    public bool HasChangedKeys => _rest is { HasChangedKeys: true };

    public PreparedWrite Prepared => new(state.Revision, state.Compacted.Horizon, state.Gaps, limits.AnswerBytes, UsableMemory);

    private MemoryBudget? UsableMemory => IsAnswerOmitted ? null : AnswerMemory;

    /// <summary>Runs the continuation. Returns null if that has left another one.</summary>
    public CommandResult? Continue()
    {
        var rest = _rest ?? throw new InvalidOperationException("No command is unfinished.");
        _rest = null;
        return rest.Next();
    }

    /// <summary>Drops the continuation of a command that has changed nothing, or whose state is being replaced.</summary>
    public void Abandon() => _rest = null;

    /// <summary>Runs work that is expensive or reads the disk on another thread, and then goes on with its result.</summary>
    /// <param name="work">Gets a fork of the index. It runs again if it meets damaged data.</param>
    /// <param name="then">Runs on the store's thread.</param>
    public CommandResult? RunOnFork<T>(Func<PreparedWrite, KeyIndex, T> work, Func<T, CommandResult?> then)
    {
        state.KeepView();
        var fork = state.Index.Fork(state.Values?.Options);
        var prepared = Prepared;
        Func<CommandResult?> next = () => throw new InvalidOperationException("The background work of the command has not run.");
        _rest = new(() => next()) { BackgroundWork = Run };
        return null;

        void Run()
        {
            try
            {
                var result = work(prepared, fork);
                next = () => then(result);
            }
            catch (ValueUnavailableException failure)
            {
                next = () => Block(failure, () => RunOnFork(work, then));
            }
        }
    }

    /// <summary>Like <see cref="RunOnFork"/>, for a write. The store adopts the edits of the fork.</summary>
    public CommandResult? WriteOnFork(Func<PreparedWrite, KeyIndex, WriteOutcome> write) => RunOnFork(
        (prepared, fork) =>
        {
            var outcome = write(prepared, fork);
            fork.CompleteFork();
            return (Fork: fork, Outcome: outcome);
        },
        written => Adopt(written.Fork, written.Outcome));

    /// <summary>Lets a command that has changed nothing wait for the repair of a value or an index file.</summary>
    public CommandResult? Block(ValueUnavailableException failure, Func<CommandResult?> retry)
    {
        if (failure.Problem != ValueProblem.Damaged)
            throw new InvalidOperationException("A file of the current state has been freed.", failure);
        state.KeepView();
        _rest = new(retry) { Damage = failure };
        return null;
    }

    /// <summary>Closes the revision of a small write, and returns its result.</summary>
    public CommandResult Complete(in WriteOutcome outcome)
    {
        if (outcome.HasChanged) state.AdvanceRevision();
        if (outcome.Refusal is { } refusal) return state.Refuse(refusal);
        return outcome.Answer.IsWritten || UsableMemory is null ? state.Answer(outcome.Answer.Bytes) : state.Refuse(Refusal.AnswerLost);
    }

    /// <summary>Returns the result for the caller, who must not mistake an omitted answer for an empty one.</summary>
    public CommandResult End(CommandResult result)
    {
        var isLost = IsAnswerOmitted && result.IsSuccess;
        IsAnswerOmitted = false;
        return isLost ? s_answerDamaged.At(result.Revision) : result;
    }

    private CommandResult? Adopt(KeyIndex fork, WriteOutcome outcome)
    {
        if (!outcome.HasChanged) return Complete(outcome);
        state.Index.Adopt(fork);
        state.ShowWatches();
        return CloseInSteps(outcome);
    }

    private CommandResult? CloseInSteps(WriteOutcome outcome)
    {
        if (state.Index.History.Close(ChangesPerStep)) return Complete(outcome);
        _rest = new(() => CloseInSteps(outcome)) { HasChangedKeys = true };
        return null;
    }

    private sealed record Continuation(Func<CommandResult?> Next)
    {
        public Action? BackgroundWork { get; init; }

        public ValueUnavailableException? Damage { get; init; }

        public bool HasChangedKeys { get; init; }
    }
}
