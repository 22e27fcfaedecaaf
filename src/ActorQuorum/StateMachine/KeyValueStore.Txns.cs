using ActorQuorum.Platform;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Requests;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <content>
/// Applies transactions. An expensive transaction runs on another thread, so that it cannot delay heartbeats. It edits a fork of the
/// index, which the store adopts afterwards.
/// </content>
internal sealed partial class KeyValueStore
{
    private ForkedTxn? _forked;

    /// <summary>Work for the current command that must run once, on any thread, before <see cref="Continue"/>. Usually null.</summary>
    public Action? BackgroundWork => _forked is { } forked ? forked.Run : null;

    private CommandResult? Txn(ReadOnlyMemory<byte> request)
    {
        if (TxnFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        var txn = new PreparedTxn(fields, _revision, _compacted.Value, Gaps, _answerLimitBytes, _answerMemory);
        if (RequestCost.IsExpensiveWrite(fields, _index.Current))
        {
            _view = (KeyValueView)View;
            _forked = new(txn, _index.Fork());
            return null;
        }

        var outcome = txn.Apply(_index);
        if (outcome.HasChanged) AdvanceRevision();
        return ToResult(outcome);
    }

    private CommandResult? Adopt(ForkedTxn forked)
    {
        _forked = null;
        var outcome = forked.Outcome ?? throw new InvalidOperationException("The background work of the transaction has not run.");
        if (!outcome.HasChanged) return ToResult(outcome);
        _index.Adopt(forked.Index);
        return WriteInSteps(keysToDelete: [], outcome.Answer);
    }

    private CommandResult ToResult(in TxnOutcome outcome) => outcome.Refusal?.At(_revision) ?? ToResult(outcome.Answer);

    private readonly record struct TxnOutcome(Refusal? Refusal, EncodedAnswer Answer = default, bool HasChanged = false);

    /// <summary>A transaction with everything that it needs from the store, so that any thread can apply it.</summary>
    private readonly record struct PreparedTxn(
        TxnFields Fields, long Revision, long Compacted, RevisionGaps Gaps, long AnswerLimitBytes, MemoryBudget? Memory)
    {
        public TxnOutcome Apply(KeyIndex index)
        {
            if (TxnPath.Choose(Fields, index.Current, Revision, Compacted, Gaps, out var path) is { } refusal) return new(refusal);

            // A txn that can fail after a write needs a frozen root to roll back to. Other txns edit the index in place.
            KeyIndexRoot? before = path.MayFail ? index.Freeze() : null;
            using var run = new TxnRun(index, Revision, AnswerLimitBytes, Memory);
            if (run.Execute(Fields, path) is { } answer) return new(null, answer.Encode(Memory), run.HasChanged);
            if (before is { } root) index.Revert(root);
            return new(run.Refusal);
        }
    }

    private sealed class ForkedTxn(PreparedTxn txn, KeyIndex index)
    {
        public KeyIndex Index => index;

        public TxnOutcome? Outcome { get; private set; }

        public void Run()
        {
            Outcome = txn.Apply(index);
            index.History.SortPending();
        }
    }
}
