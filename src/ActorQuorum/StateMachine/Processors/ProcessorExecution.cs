using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// Executes one call of a processor (a user-defined command handler) against a key index, as a transaction. All its writes share one new
/// revision, and they are reverted if the handler throws or exceeds a limit.
/// </summary>
internal sealed class ProcessorExecution(IKeyIndex index, long revision, ProcessorSet processors)
{
    [ThreadStatic]
    private static bool t_isRunning;

    public ReadOnlyMemory<byte> Result { get; private set; }

    public bool HasChanged { get; private set; }

    /// <summary>
    /// Whether the index is a scratch copy (see <see cref="ProcessorDraft"/>), on which the leader computes the writes that it then logs.
    /// Otherwise the handler writes directly to the store, as older feature levels require, and every member must get the same result.
    /// </summary>
    public bool IsDraft { get; init; }

    /// <summary>Runs a command. Returns null on success, or else the rejection, in which case nothing has changed.</summary>
    /// <exception cref="MissingProcessorException">This node does not have the processor and must stop.</exception>
    public Rejection? Execute(in ProcessFields fields, long logIndex)
    {
        var name = fields.Name;
        if (!processors.TryFind(name, out var handler)) throw new MissingProcessorException(name, logIndex);
        var before = index.Freeze();
        var transaction = new ProcessorTransaction(index, revision) { IsDraft = IsDraft };
        var rejection = CallHandler(name, handler, transaction, fields.Payload, logIndex);
        if (transaction.HasTruncatedRange) processors.OnRangeTruncated(name, logIndex);

        // If the handler needed data that could not be read, rethrow that failure, so that the command is retried later.
        if (rejection is not null || transaction.Unavailable is not null)
        {
            index.Revert(before);
            return transaction.Unavailable is { } failure ? throw failure : rejection;
        }

        try
        {
            HasChanged = transaction.HasRewritten ? CoalesceWrites(transaction.WrittenKeys, before) : transaction.WrittenKeys.Count > 0;
            return null;
        }
        catch (ValueUnavailableException)
        {
            index.Revert(before);
            throw;
        }
    }

    /// <summary>
    /// Prevents handlers from sending requests. A request to the handler's own node would deadlock, and any other request would be
    /// duplicated, because several members run the same handler.
    /// </summary>
    /// <exception cref="InvalidOperationException">A handler is running on this thread.</exception>
    public static void ThrowIfInHandler()
    {
        if (t_isRunning)
        {
            throw new InvalidOperationException(
                "A processor cannot send requests to a node, because that could deadlock. Use only the store that is passed to it.");
        }
    }

    private Rejection? CallHandler(
        string name, ProcessorHandler handler, ProcessorTransaction transaction, ReadOnlyMemory<byte> payload, long logIndex)
    {
        t_isRunning = true;
        try
        {
            var result = handler(transaction, new(payload));
            if (transaction.ExceededLimit is null && result.Length > ProcessorTransaction.ResultLimitBytes)
                return ProcessorRejection.RejectedByHandler(name, $"a result over {ProcessorTransaction.ResultLimitBytes >> 20} MiB");
            Result = result.ToArray();
            return transaction.ExceededLimit is { } overrun ? ProcessorRejection.RejectedByHandler(name, overrun) : null;
        }
        catch (Exception e) when (IsDraft || e is not (OutOfMemoryException or InsufficientExecutionStackException))
        {
            // Running out of memory or stack depends on the machine. Outside a draft, rejecting the command for that reason would make the
            // members diverge, so the filter above lets those exceptions stop the node.
            if (transaction.ExceededLimit is { } overrun) return ProcessorRejection.RejectedByHandler(name, overrun);

            // Stored data could not be read, which is not the handler's fault. Execute rethrows that failure.
            if (transaction.Unavailable is not null) return null;
            if (e is ProcessorException) return ProcessorRejection.RejectedByHandler(name, e.Message);
            processors.ReportFailure(name, logIndex, e);
            return ProcessorRejection.Failed(name);
        }
        finally
        {
            t_isRunning = false;
            transaction.Close();
        }
    }

    /// <summary>Undoes the writes and applies only each key's final value, because a key can have just one version per revision.</summary>
    private bool CoalesceWrites(IReadOnlyCollection<Bytes> writtenKeys, IKeyReader before)
    {
        var outcome = writtenKeys.OrderBy(key => key.Memory, ByteOrder.Instance)
            .Select(key => (key, index.FindLive(key.Span))).ToList();
        index.Revert(before);
        var hasChanged = false;
        foreach (var (key, newest) in outcome)
        {
            if (newest is not null) index.Put(key.Span, newest.Value, revision + 1);
            else if (index.FindLive(key.Span) is { } old) index.Delete(old, revision + 1);
            else continue;
            hasChanged = true;
        }

        return hasChanged;
    }
}
