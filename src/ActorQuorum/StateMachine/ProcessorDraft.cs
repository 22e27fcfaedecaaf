using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Processors;
using Google.Protobuf;

namespace ActorQuorum.StateMachine;

/// <summary>
/// A scratch copy of the key index on which processors (user-defined command handlers) run in sequence without affecting the store. The
/// leader uses it to compute the outcomes that it logs, and followers use it to compare their own handlers with the logged outcomes.
/// </summary>
internal sealed class ProcessorDraft(KeyIndexRoot root, long revision, ProcessorSet processors)
{
    private readonly KeyIndex _keys = KeyIndex.CreateDraft(root);
    private long _revision = revision;

    /// <summary>
    /// Runs a handler and keeps its writes visible to the next handler. Returns its writes and result; the outcome's command field is left
    /// empty.
    /// </summary>
    /// <exception cref="Durability.Values.ValueUnavailableException">The handler needs data that cannot be read.</exception>
    public CommandOutcome Evaluate(in ProcessFields fields, long logIndex)
    {
        var run = new ProcessorExecution(_keys, _revision, processors) { IsDraft = true };
        if (run.Execute(fields, logIndex) is { } rejection) return new() { Code = rejection.Code, Error = rejection.Error };
        var outcome = new CommandOutcome { Result = UnsafeByteOperations.UnsafeWrap(run.Result) };
        _keys.History.SortPending();
        foreach (var version in _keys.History.Pending)
        {
            outcome.Writes.Add(new OutcomeWrite
            {
                Key = UnsafeByteOperations.UnsafeWrap(version.Key),
                Value = version.IsLive ? UnsafeByteOperations.UnsafeWrap(version.Value) : ByteString.Empty,
                IsDelete = !version.IsLive,
            });
        }

        EndRevision();
        return outcome;
    }

    /// <inheritdoc cref="Evaluate"/>
    /// <summary>
    /// Runs a handler and returns whether its outcome equals the logged outcome. Either way, the next handler sees the logged writes.
    /// </summary>
    public bool Compare(in ProcessFields fields, long logIndex, CommandOutcome logged)
    {
        var keysBefore = _keys.Freeze();
        var revisionBefore = _revision;
        var own = Evaluate(fields, logIndex);
        if (own.Error == logged.Error && own.Result == logged.Result && own.Writes.Equals(logged.Writes)) return true;
        _keys.Revert(keysBefore);
        _revision = revisionBefore;
        ApplyLogged(logged);
        return false;
    }

    /// <summary>Applies the writes of a logged outcome without running its handler.</summary>
    public void ApplyLogged(CommandOutcome logged)
    {
        foreach (var write in logged.Writes)
        {
            if (!write.IsDelete) _keys.Put(write.Key.Span, write.Value.Memory, _revision + 1);
            else if (_keys.FindLive(write.Key.Span) is { } found) _keys.Delete(found, _revision + 1);
        }

        EndRevision();
    }

    /// <summary>Advances the revision if anything was written, and discards the history, because a draft has no watches.</summary>
    private void EndRevision()
    {
        if (_keys.History.Pending.Count > 0) _revision++;
        _keys.History.Undo();
    }
}
