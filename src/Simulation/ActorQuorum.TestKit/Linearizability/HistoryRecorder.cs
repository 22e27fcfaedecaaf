namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// Records a history of concurrent operations. This class is thread-safe. It uses a logical clock, so every event has a distinct
/// time. Call <see cref="Call"/> before you send a request, and <see cref="Return"/> after the response arrives.
/// </summary>
/// <typeparam name="TInput">The type of requests.</typeparam>
/// <typeparam name="TOutput">The type of responses.</typeparam>
public sealed class HistoryRecorder<TInput, TOutput>
{
    private readonly Lock _lock = new();
    private readonly List<Operation<TInput, TOutput>?> _operations = [];
    private long _time;

    /// <summary>The history so far, in the order of calls. Operations without a return have an unknown outcome.</summary>
    public IReadOnlyList<Operation<TInput, TOutput>> History
    {
        get
        {
            lock (_lock) return [.. _operations.OfType<Operation<TInput, TOutput>>()];
        }
    }

    /// <summary>Records the call of an operation.</summary>
    /// <param name="client">The client.</param>
    /// <param name="input">The request.</param>
    /// <returns>A ticket for completing the operation. An operation that is never completed has an unknown outcome.</returns>
    public int Call(int client, TInput input)
    {
        lock (_lock)
        {
            _operations.Add(new(client, input, ++_time));
            return _operations.Count - 1;
        }
    }

    /// <summary>Records the response to an operation.</summary>
    /// <param name="ticket">The result of <see cref="Call"/>.</param>
    /// <param name="output">The response.</param>
    public void Return(int ticket, TOutput output)
    {
        lock (_lock)
        {
            var call = GetRunning(ticket);
            _operations[ticket] = new(call.Client, call.Input, output, call.CallTime, ++_time);
        }
    }

    /// <summary>Removes an operation that definitely did not take effect and never will.</summary>
    /// <param name="ticket">The result of <see cref="Call"/>.</param>
    public void Refuse(int ticket)
    {
        lock (_lock)
        {
            GetRunning(ticket);
            _operations[ticket] = null;
        }
    }

    private Operation<TInput, TOutput> GetRunning(int ticket) =>
        _operations[ticket] is { Outcome.IsKnown: false } running
            ? running
            : throw new InvalidOperationException($"Operation {ticket} has already ended. Call Return or Refuse only once.");
}
