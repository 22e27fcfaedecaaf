using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Streamed;

/// <summary>
/// Tracks the in-flight calls of one multiplexed <see cref="CallService"/> stream, from their start until their responses are sent. It
/// limits their number and memory, and cancels each at its deadline. A call that does not fit is declined, and the client resends it as a
/// unary call.
/// </summary>
/// <remarks>One thread starts calls, another takes the responses, and any thread may complete a call.</remarks>
internal sealed class InFlightCalls(StreamedCallExecutor calls, MemoryBudget budget, StreamClient client)
{
    public const int MaxCalls = 1024;

    /// <summary>
    /// The limit on the total size of the read responses that wait to be sent. A read whose response would exceed it is declined.
    /// </summary>
    private const int MaxResponseBytes = 512 << 10;

    /// <summary>The memory charged per call in addition to its request, which also covers a short response.</summary>
    private const int CallBytes = 2 << 10;
    private const int ShortResponseBytes = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, CancellationTokenSource> _running = [];
    private readonly Stack<CancellationTokenSource> _tokenSourcePool = [];
    private AnswerBatch _unsent = new();
    private TaskCompletionSource? _changed;
    private long _lastId;

    // The memory reserved for queued responses, and for those that are being sent.
    private long _unsentBytes;
    private long _sendingBytes;
    private long _largeResponseBytes;
    private bool _isClosed;
    private bool _isAbandoned;

    /// <summary>Starts a call, or declines it.</summary>
    /// <exception cref="RpcException">The client has violated the protocol of calls.proto.</exception>
    public void Start(StreamedCall call, in Caller caller)
    {
        var sizeBytes = CallBytes + call.Request.Length;
        CancellationTokenSource? cancellation;
        lock (_gate)
        {
            if (call.Id <= _lastId || call.Id == long.MaxValue) throw ErrorTable.Invalid($"the call {call.Id} follows the call {_lastId}");
            if (_running.Count + _unsent.Answers.Count >= MaxCalls)
                throw ErrorTable.Invalid($"more than {MaxCalls} calls are waiting for a response");
            _lastId = call.Id;
            if (_isAbandoned || !StreamedCallExecutor.CanServe(call) || !budget.TryReserveRequest(sizeBytes))
            {
                Add(new() { Id = call.Id, IsDeclined = true });
                return;
            }

            if (!_tokenSourcePool.TryPop(out cancellation)) cancellation = new(Timeout.InfiniteTimeSpan, Scheduler.Time);
            _running.Add(call.Id, cancellation);
        }

        if (call.TimeoutMs > 0) cancellation.CancelAfter(call.TimeoutMs);
        _ = RunAsync(call, caller, cancellation, sizeBytes);
    }

    public void Cancel(long id)
    {
        // Cancel inside the lock, because the token source is reused for another call once this call ends.
        lock (_gate) _running.GetValueOrDefault(id)?.Cancel();
    }

    /// <summary>
    /// Tells the client that no further call will start. <c>IgnoresFrom</c> is the first call ID that the client must send again elsewhere.
    /// </summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            _unsent.IgnoresFrom = _lastId + 1;
            Notify();
        }
    }

    /// <summary>Cancels all calls and drops their responses.</summary>
    public void Abandon()
    {
        lock (_gate)
        {
            _isAbandoned = true;
            budget.Return(_unsentBytes + _sendingBytes);
            _unsentBytes = _sendingBytes = 0;
            foreach (var cancellation in _running.Values.ToList()) cancellation.Cancel();
            Notify();
        }
    }

    /// <summary>
    /// Waits for the next batch of responses, or returns null after the last. Call it only once the previous batch has been sent, because
    /// it releases that batch's memory.
    /// </summary>
    public async ValueTask<AnswerBatch?> TakeResponsesAsync()
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                budget.Return(_sendingBytes);
                _sendingBytes = 0;
                if (_isAbandoned) return null;
                if (_unsent.Answers.Count > 0 || _unsent.IgnoresFrom > 0) return TakeUnsent();
                if (_isClosed && _running.Count == 0) return null;
                _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                changed = _changed.Task;
            }

            await changed;
        }
    }

    private AnswerBatch TakeUnsent()
    {
        var batch = _unsent;
        _unsent = new();
        _sendingBytes = _unsentBytes;
        _unsentBytes = _largeResponseBytes = 0;
        return batch;
    }

    private async Task RunAsync(StreamedCall call, Caller caller, CancellationTokenSource cancellation, int sizeBytes)
    {
        var response = await calls.ExecuteAsync(call, caller, client, cancellation.Token);
        lock (_gate)
        {
            _running.Remove(call.Id);
            if (cancellation.TryReset() && _tokenSourcePool.Count < MaxCalls / 8) _tokenSourcePool.Push(cancellation);
            if (_isAbandoned)
            {
                budget.Return(sizeBytes);
                return;
            }

            _unsentBytes += sizeBytes;
            var isRead = call.Kind == (int)CommandKind.Range;

            // A write has taken effect, so its response is always sent. A read is declined if there is no memory for its response.
            Add(!isRead || TryReserveResponse(response.Response.Length) ? response : new() { Id = call.Id, IsDeclined = true });
        }
    }

    private bool TryReserveResponse(int responseBytes)
    {
        if (responseBytes <= ShortResponseBytes) return true;
        if (_largeResponseBytes + responseBytes > MaxResponseBytes || !budget.TryReserveOptional(responseBytes)) return false;
        _largeResponseBytes += responseBytes;
        _unsentBytes += responseBytes;
        return true;
    }

    private void Add(StreamedAnswer response)
    {
        _unsent.Answers.Add(response);
        Notify();
    }

    private void Notify()
    {
        // Defer the wake-up until the current thread has finished its batch of completions, so that their responses share one message.
        if (_changed is { } changed && !ThreadBatch.TryRunAfter(changed.SetResult)) changed.SetResult();
        _changed = null;
    }
}
