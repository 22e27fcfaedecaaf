using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum;

// Runs expensive requests (large range reads, hashes of the store, and writes that visit many keys) on separate threads and with limited
// concurrency, so that they do not delay other requests.
public sealed partial class QuorumNode
{
    // A hash reads every value, so only one runs at a time, on its own thread instead of the shared reader threads.
    private readonly LongRunningWorkLimiter _hashes = new(maxThreads: 1);
    private readonly HashRateLimiter _hashRateLimiter;

    // Expensive writes are proposed one at a time. Once in the log, a write delays all later ones, so the other expensive writes wait here,
    // where cheap writes can overtake them.
#pragma warning disable CA2213 // A SemaphoreSlim needs no disposal unless its wait handle is used.
    private readonly SemaphoreSlim _expensiveWriteSlot = new(1);
#pragma warning restore CA2213

    /// <summary>Runs a hash of the store, or a query that exceeded the work allowed inline, on another thread.</summary>
    /// <param name="view">The state to read.</param>
    /// <param name="call">The query.</param>
    /// <param name="steps">
    /// The units of work that the inline attempt had already spent, as a lower bound on the query's cost. Null for a hash.
    /// </param>
    private async Task<CommandResult> QueryOnThreadAsync(KeyValueView view, LocalCall call, long? steps)
    {
        var (reader, query, cancellationToken) = (call.Reader!, call.Payload, call.CancellationToken);
        try
        {
            if (steps is null)
                return await reader.RetryAsync(() => HashAsync(view, query, cancellationToken), cancellationToken).ConfigureAwait(false);
            var scheduling = new ReadSchedulingOptions(
                call.Requester, cancellationToken) { Steps = steps.Value, MaxWait = _options.Limits.RequestTimeout };
            return await reader.RunOnThreadAsync(view, state => state.RejectIfExcessive(query) ?? state.Query(query), scheduling)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw TooManyExpensiveRequests();
        }
    }

    private Task<CommandResult> HashAsync(KeyValueView view, ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        _hashes.RunAsync(
            () => _hashRateLimiter.Run(
                onHashed => view.Query(query, bytes =>
                {
                    if (_ended.Task.IsCompleted) throw CreateRejection(QuorumError.Stopped, "the node has stopped");
                    onHashed(bytes);
                }),
                cancellationToken),
            _options.Limits.RequestTimeout, cancellationToken);

    private async Task<CommandResult> ProposeExpensiveAsync(
        ReadOnlyMemory<byte> command, TimeSpan? maxWait, CancellationToken cancellationToken)
    {
        if (!await _expensiveWriteSlot.WaitAsync(_options.Limits.RequestTimeout, cancellationToken).ConfigureAwait(false))
            throw TooManyExpensiveRequests();
        try
        {
            // First run a linearizable read that rejects the command if it costs too much. The read waits until all committed commands are
            // applied, including an expensive one whose caller timed out and released the slot, so expensive commands cannot pile up in the
            // log.
            var check = await _instance.AskAsync(new(RequestKind.Query, default, cancellationToken)
            {
                MaxWait = maxWait,
                Read = (view, _) => new(Scheduler.RunOnNewThread(
                    () => view.RejectIfExcessive(command) ?? new(0, null, view.Revision, default))),
            }).ConfigureAwait(false);
            if (!check.IsSuccess) return check;
            cancellationToken.ThrowIfCancellationRequested();
            return await _instance.AskAsync(new(RequestKind.Command, command, cancellationToken)).ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            throw failure.Problem == ValueProblem.Corrupt ? ValueReader.IndexCorruptError(failure) : TooManyExpensiveRequests();
        }
        finally
        {
            _expensiveWriteSlot.Release();
        }
    }

    private QuorumException TooManyExpensiveRequests() =>
        CreateRejection(
            QuorumError.Overloaded, "overloaded: too many expensive requests are waiting on this node; retry, or use smaller ranges");
}
