using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// One stream that carries many small calls to a node (calls.proto). Calls that begin while a message is being sent share the next one.
/// A call ends as a unary call would, or with null if it has had no effect and must be sent as one.
/// </summary>
/// <param name="maxIdleTime">The stream closes after a period of this length without a new call.</param>
#pragma warning disable CA1001 // RunAsync disposes the timer.
internal sealed class CallStream(TimeSpan maxIdleTime)
#pragma warning restore CA1001
{
    public const int MaxRequestBytes = 16 << 10;

    private const int MaxCalls = 1024;

    /// <summary>With one more call and all cancellations, a message stays below the node's limit of 64 KiB.</summary>
    private const int FullMessageBytes = 32 << 10;
    private const int CallOverheadBytes = 64;

    /// <summary>A proxy, or a program that hosts the node, checks a stream only when it opens.</summary>
    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_maxGatherTime = TimeSpan.FromMicroseconds(250);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Call> _open = [];
    private readonly Queue<Call> _unsent = [];
    private readonly List<long> _cancelled = [];
    private readonly long _openedAt = Stopwatch.GetTimestamp();
    private Timer? _timer;
    private TaskCompletionSource? _news;
    private DateTime _checkAt;
    private long _lastId;
    private long _lastIdAtCheck;
    private long _lastSentId;
    private volatile bool _isReady;
    private volatile bool _isClosing;

    public bool IsReady => _isReady;

    public bool IsClosing => _isClosing;

    /// <summary>Runs the stream to its end. Returns whether the node has accepted it.</summary>
    public async Task<bool> RunAsync(CallInvoker calls)
    {
        Exception failure = new IOException("the node ended the stream without an answer");
        try
        {
            using var stream = calls.AsyncDuplexStreamingCall(EtcdMethods.Exchange, null, default);
            using var timer = _timer = new(_ => Check());
            if (!await stream.ResponseStream.MoveNext().ConfigureAwait(false)) return false;
            lock (_gate) CheckAt(DateTime.UtcNow + maxIdleTime);
            _isReady = true;
            _ = SendAsync(stream.RequestStream);
            do Receive(stream.ResponseStream.Current);
            while (await stream.ResponseStream.MoveNext().ConfigureAwait(false));
        }
        catch (Exception e) when (e is RpcException or ObjectDisposedException or InvalidOperationException)
        {
            failure = (e as RpcException)?.Status.DebugException ?? new IOException((e as RpcException)?.Status.Detail ?? e.Message);
        }
        finally
        {
            End(failure);
        }

        return _isReady;
    }

    /// <summary>Returns null if the stream cannot take the call.</summary>
    public Task<ByteString?>? TryStart(CommandKind kind, ByteString request, ByteString number, DateTime deadline, CancellationToken token)
    {
        if (!_isReady || token.IsCancellationRequested) return null;
        var call = new Call(new() { Kind = (int)kind, Request = request, Number = number }, deadline);
        lock (_gate)
        {
            if (_isClosing || _open.Count == MaxCalls) return null;
            call.Message.Id = ++_lastId;
            _open.Add(_lastId, call);
            _unsent.Enqueue(call);
            if (deadline < _checkAt) CheckAt(deadline);
            Notify();
        }

        return token.CanBeCanceled ? WaitAsync(call, token) : call.Task;
    }

    /// <summary>Takes no more calls. The stream ends when the open ones have their answers.</summary>
    private void Close()
    {
        lock (_gate)
        {
            _isClosing = true;
            Notify();
        }
    }

    private static RpcException ToException(StreamedAnswer answer) => new(
        new((StatusCode)answer.Code, answer.Error),
        answer.Reason.IsEmpty ? Metadata.Empty : new() { { EtcdErrors.ReasonTrailer, answer.Reason.ToByteArray() } });

    private async Task<ByteString?> WaitAsync(Call call, CancellationToken cancellationToken)
    {
        using var registration = cancellationToken.UnsafeRegister(_ => GiveUp(call, Status.DefaultCancelled), null);
        return await call.Task.ConfigureAwait(false);
    }

    private void GiveUp(Call call, Status status)
    {
        lock (_gate)
        {
            if (call.Task.IsCompleted) return;
            call.SetException(new RpcException(status));
            if (call.Message.Id <= _lastSentId) _cancelled.Add(call.Message.Id);
            Notify();
        }
    }

    private async Task SendAsync(IClientStreamWriter<CallBatch> requests)
    {
        try
        {
            while (await TakeBatchAsync().ConfigureAwait(false) is { } batch) await requests.WriteAsync(batch).ConfigureAwait(false);
            await requests.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is RpcException or IOException or InvalidOperationException or OperationCanceledException)
        {
            // The reader of the answers learns why.
        }
    }

    /// <summary>Returns null when nothing will be sent any more. Until then, a call may still have to be cancelled.</summary>
    private async ValueTask<CallBatch?> TakeBatchAsync()
    {
        while (true)
        {
            Task news;
            lock (_gate)
            {
                if (_unsent.Count > 0 || _cancelled.Count > 0) return FillBatch();
                if (_isClosing && _open.Count == 0) return null;
                _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
                news = _news.Task;
            }

            await news.ConfigureAwait(false);

            // Callers that have just got their answers wait in the thread pool's queue. In an idle process, a call does not wait.
            var startedAt = Stopwatch.GetTimestamp();
            while (ThreadPool.PendingWorkItemCount > 0 && Stopwatch.GetElapsedTime(startedAt) < s_maxGatherTime) await Task.Yield();
        }
    }

    private CallBatch FillBatch()
    {
        var batch = new CallBatch { Cancelled = { _cancelled } };
        _cancelled.Clear();
        var now = DateTime.UtcNow;
        for (var sizeBytes = 0; sizeBytes < FullMessageBytes && _unsent.TryDequeue(out var call);)
        {
            if (call.Deadline <= now) call.TrySetException(new RpcException(new(StatusCode.DeadlineExceeded, "")));
            if (call.Task.IsCompleted)
            {
                _open.Remove(call.Message.Id);
                continue;
            }

            call.Message.TimeoutMs = (int)Math.Min(Math.Ceiling((call.Deadline - now).TotalMilliseconds), int.MaxValue);
            batch.Calls.Add(call.Message);
            sizeBytes += CallOverheadBytes + call.Message.Request.Length;
            _lastSentId = call.Message.Id;
        }

        return batch;
    }

    private void Receive(AnswerBatch batch)
    {
        lock (_gate)
        {
            foreach (var answer in batch.Answers)
            {
                if (!_open.Remove(answer.Id, out var call)) continue;

                // The stream's token is no longer valid, and the next attempt needs a new one.
                _isClosing |= answer.Code != 0 && Login.IsRejection(answer.Error);
                if (answer.Code == 0) call.TrySetResult(answer.IsDeclined ? null : answer.Response);
                else call.TrySetException(ToException(answer));
            }

            if (batch.IgnoresFrom > 0) DeclineFrom(batch.IgnoresFrom);
            if (_isClosing) Notify();
        }
    }

    private void DeclineFrom(long firstId)
    {
        _isClosing = true;
        _unsent.Clear();
        foreach (var (id, call) in _open)
            if (id >= firstId && _open.Remove(id))
                call.TrySetResult(null);
    }

    /// <summary>A call that was sent may have had an effect, whatever the status of the stream says.</summary>
    private void End(Exception failure)
    {
        lock (_gate)
        {
            _timer = null;
            DeclineFrom(_lastSentId + 1);
            var lost = new Status(StatusCode.Unavailable, failure.Message, failure);
            foreach (var call in _open.Values) call.TrySetException(new RpcException(lost));
            _open.Clear();
            Notify();
        }
    }

    /// <summary>Ends the calls that are past their deadline, and closes an idle or old stream.</summary>
    private void Check()
    {
        lock (_gate)
        {
            var now = DateTime.UtcNow;
            var next = now + maxIdleTime;
            foreach (var call in _open.Values)
            {
                if (call.Deadline <= now) GiveUp(call, new(StatusCode.DeadlineExceeded, ""));
                else if (call.Deadline < next) next = call.Deadline;
            }

            var isIdle = _open.Count == 0 && _lastId == _lastIdAtCheck;
            if (isIdle || Stopwatch.GetElapsedTime(_openedAt) >= s_maxAge) Close();
            _lastIdAtCheck = _lastId;
            CheckAt(next);
        }
    }

    private void CheckAt(DateTime time)
    {
        _checkAt = time;
        var milliseconds = Math.Clamp(Math.Ceiling((time - DateTime.UtcNow).TotalMilliseconds), 1, maxIdleTime.TotalMilliseconds);
        _timer?.Change((int)milliseconds, Timeout.Infinite);
    }

    private void Notify()
    {
        _news?.SetResult();
        _news = null;
    }

    private sealed class Call(StreamedCall message, DateTime deadline)
        : TaskCompletionSource<ByteString?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StreamedCall Message => message;

        public DateTime Deadline => deadline;
    }
}
