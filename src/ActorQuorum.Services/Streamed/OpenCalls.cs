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
internal sealed class OpenCalls(StreamedCalls calls, MemoryBudget budget, StreamClient client)
{
    public const int MaxCalls = 1024;

    /// <summary>The limit on unsent responses to reads. A read that exceeds it is declined.</summary>
    private const int MaxAnswerBytes = 512 << 10;

    /// <summary>The memory charged per call in addition to its request, which also covers a short response.</summary>
    private const int CallBytes = 2 << 10;
    private const int ShortAnswerBytes = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, CancellationTokenSource> _running = [];
    private readonly Stack<CancellationTokenSource> _unused = [];
    private AnswerBatch _unsent = new();
    private TaskCompletionSource? _news;
    private long _lastId;

    // The memory reserved for queued responses, and for those that are being sent.
    private long _unsentBytes;
    private long _sendingBytes;
    private long _longAnswerBytes;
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
            if (call.Id <= _lastId || call.Id == long.MaxValue) throw Invalid($"the call {call.Id} follows the call {_lastId}");
            if (_running.Count + _unsent.Answers.Count >= MaxCalls) throw Invalid($"more than {MaxCalls} calls are waiting for a response");
            _lastId = call.Id;
            if (_isAbandoned || !StreamedCalls.CanServe(call) || !budget.TryTakeRequest(sizeBytes))
            {
                Add(new() { Id = call.Id, IsDeclined = true });
                return;
            }

            if (!_unused.TryPop(out cancellation)) cancellation = new(Timeout.InfiniteTimeSpan, Scheduler.Time);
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

    /// <summary>Tells the client that no further call will start.</summary>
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
    public async ValueTask<AnswerBatch?> TakeAnswersAsync()
    {
        while (true)
        {
            Task news;
            lock (_gate)
            {
                budget.Return(_sendingBytes);
                _sendingBytes = 0;
                if (_isAbandoned) return null;
                if (_unsent.Answers.Count > 0 || _unsent.IgnoresFrom > 0) return TakeUnsent();
                if (_isClosed && _running.Count == 0) return null;
                _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
                news = _news.Task;
            }

            await news;
        }
    }

    private static RpcException Invalid(string problem) => new Status(StatusCode.InvalidArgument, $"actorquorum: {problem}").ToException();

    private AnswerBatch TakeUnsent()
    {
        var batch = _unsent;
        _unsent = new();
        _sendingBytes = _unsentBytes;
        _unsentBytes = _longAnswerBytes = 0;
        return batch;
    }

    private async Task RunAsync(StreamedCall call, Caller caller, CancellationTokenSource cancellation, int sizeBytes)
    {
        var answer = await calls.AnswerAsync(call, caller, client, cancellation.Token);
        lock (_gate)
        {
            _running.Remove(call.Id);
            if (cancellation.TryReset() && _unused.Count < MaxCalls / 8) _unused.Push(cancellation);
            if (_isAbandoned)
            {
                budget.Return(sizeBytes);
                return;
            }

            _unsentBytes += sizeBytes;
            var isRead = call.Kind == (int)CommandKind.Range;
            Add(!isRead || TryKeep(answer.Response.Length) ? answer : new() { Id = call.Id, IsDeclined = true });
        }
    }

    private bool TryKeep(int answerBytes)
    {
        if (answerBytes <= ShortAnswerBytes) return true;
        if (_longAnswerBytes + answerBytes > MaxAnswerBytes || !budget.TryTakeSpare(answerBytes)) return false;
        _longAnswerBytes += answerBytes;
        _unsentBytes += answerBytes;
        return true;
    }

    private void Add(StreamedAnswer answer)
    {
        _unsent.Answers.Add(answer);
        Notify();
    }

    private void Notify()
    {
        // Defer the wake-up until the current thread has finished its batch of completions, so that their responses share one message.
        if (_news is { } news && !ThreadBatch.TryRunAfter(news.SetResult)) news.SetResult();
        _news = null;
    }
}
