using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// The last stage of a read: executes a query on a state of the store that is known to be recent enough. A cheap query whose data is cached
/// runs inline. Any other query, and every hash of the store, runs on another thread, so that it does not delay other requests.
/// </summary>
/// <param name="reader">Reads values from the disk.</param>
/// <param name="getLatest">Returns the latest published state, or null if that state must not be served.</param>
/// <param name="hashRate">Throttles the hashes.</param>
/// <param name="metrics">Counts the failed queries.</param>
/// <param name="maxWait">How long a query may wait for a thread.</param>
/// <param name="stopped">Aborts a running hash when it completes.</param>
internal sealed class QueryExecutor(
    ValueReader reader, Func<KeyValueView?> getLatest, HashRateLimiter hashRate, NodeMetrics metrics, TimeSpan maxWait, Task stopped)
{
    public const string OverloadedMessage =
        "overloaded: too many expensive requests are waiting on this node; retry, or use smaller ranges";

    private const int MaxAttempts = 3;

    // A hash reads every value, so only one runs at a time, on its own thread instead of the shared reader threads.
    private readonly LongRunningWorkLimiter _hashes = new(maxThreads: 1);

    public ValueTask<CommandResult> ExecuteAsync(KeyValueView view, in LocalCall call, int attempt = 1)
    {
        if (Command.TryDecode(call.Payload, out var kind, out _) && kind == CommandKind.HashKV)
            return AwaitThreadAsync(HashAsync(view, call), view.Revision, call, attempt);

        return ValueReader.TryAtOnce((view, call.Payload), static read => read.view.Query(read.Payload), out var steps) is { } result
            ? new(result)
            : AwaitThreadAsync(ReadOnThreadAsync(view, call, steps), view.Revision, call, attempt);
    }

    private async ValueTask<CommandResult> AwaitThreadAsync(Task<CommandResult> reading, long revision, LocalCall call, int attempt)
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw CreateRejection(QuorumError.Overloaded, OverloadedMessage);
        }
        catch (ValueUnavailableException failure)
        {
            // A compaction may have deleted the value during the read. The latest state no longer refers to a compacted value, and it is
            // recent enough because the first one was.
            if (attempt < MaxAttempts && getLatest() is { } latest)
                return await ExecuteAsync(latest, call, attempt + 1).ConfigureAwait(false);
            return failure.Problem == ValueProblem.Corrupt
                ? Rejection.ValueLost.At(revision)
                : throw CreateRejection(
                    QuorumError.TimedOut, "the values were compacted while they were read; retry, or ask for fewer keys");
        }
    }

    /// <summary><paramref name="steps"/> is the work that the inline attempt has spent, as a lower bound on the query's cost.</summary>
    private Task<CommandResult> ReadOnThreadAsync(KeyValueView view, LocalCall call, long steps) => reader.RunOnThreadAsync(
        call.Payload, query => view.RejectIfExcessive(query) ?? view.Query(query),
        new ReadSchedulingOptions(call.Requester, call.CancellationToken) { Steps = steps, MaxWait = maxWait });

    private Task<CommandResult> HashAsync(KeyValueView view, LocalCall call)
    {
        var token = call.CancellationToken;
        return reader.RetryAsync(() => _hashes.RunAsync(() => hashRate.Run(Hash, token), maxWait, token), token);

        CommandResult Hash(Action<long> onHashed) => view.Query(call.Payload, bytes =>
        {
            if (stopped.IsCompleted) throw CreateRejection(QuorumError.Stopped, "the node has stopped");
            onHashed(bytes);
        });
    }

    private QuorumException CreateRejection(QuorumError error, string message)
    {
        metrics.RecordFailure(error);
        return new(error, message);
    }
}
