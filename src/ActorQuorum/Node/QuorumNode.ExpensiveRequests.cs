using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine;

namespace ActorQuorum;

/// <content>Keeps requests that visit many keys from delaying other requests.</content>
public sealed partial class QuorumNode
{
    // At least two threads, so that a single long query does not block the others.
    private readonly ExpensiveWork _expensiveQueries = new(Math.Max(2, Environment.ProcessorCount - 1));

    // A hash reads every value. One runs at a time, and leaves the threads above to other reads.
    private readonly ExpensiveWork _hashes = new(maxThreads: 1);
    private readonly HashPace _hashPace;

    // Commands are applied in log order. Expensive ones therefore wait here, where cheap ones can overtake them.
#pragma warning disable CA2213 // A SemaphoreSlim needs no disposal unless its wait handle is used.
    private readonly SemaphoreSlim _expensiveWriteSlot = new(1);
#pragma warning restore CA2213

    private async Task<CommandResult> QueryExpensiveAsync(
        ValueReader reader, KeyValueView view, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        try
        {
            if (Command.TryDecode(query, out var kind, out _) && kind == CommandKind.HashKV)
                return await reader.RetryAsync(() => HashAsync(view, query, cancellationToken), cancellationToken).ConfigureAwait(false);
            return await reader.RetryAsync(
                () => _expensiveQueries.RunAsync(
                    () => view.RefuseIfExcessive(query) ?? view.Query(query), _options.Limits.RequestTimeout, cancellationToken),
                cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw TooManyExpensiveRequests();
        }
    }

    private Task<CommandResult> HashAsync(KeyValueView view, ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        _hashes.RunAsync(
            () => _hashPace.Run(
                onHashed => view.Query(query, bytes =>
                {
                    if (_ended.Task.IsCompleted) throw Refused(QuorumError.Stopped, "the node has stopped");
                    onHashed(bytes);
                }),
                cancellationToken),
            _options.Limits.RequestTimeout, cancellationToken);

    private async Task<CommandResult> ProposeExpensiveAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        if (!await _expensiveWriteSlot.WaitAsync(_options.Limits.RequestTimeout, cancellationToken).ConfigureAwait(false))
            throw TooManyExpensiveRequests();
        try
        {
            // The read also waits for committed commands whose callers have given up, so those commands cannot pile up in the log.
            var check = await _instance.AskAsync(new(RequestKind.Query, default, cancellationToken)
            {
                Read = (view, _) => new(Scheduler.RunOnNewThread(
                    () => view.RefuseIfExcessive(command) ?? new(0, null, view.Revision, default))),
            }).ConfigureAwait(false);
            if (!check.IsSuccess) return check;
            cancellationToken.ThrowIfCancellationRequested();
            return await _instance.AskAsync(new(RequestKind.Command, command, cancellationToken)).ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            throw failure.Problem == ValueProblem.Damaged ? ValueReader.IndexDamaged(failure) : TooManyExpensiveRequests();
        }
        finally
        {
            _expensiveWriteSlot.Release();
        }
    }

    private QuorumException TooManyExpensiveRequests() =>
        Refused(QuorumError.Overloaded, "overloaded: too many expensive requests are waiting on this node; retry, or use smaller ranges");
}
