using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Streamed;

/// <summary>
/// Multiplexes many small reads and writes to one node over a single bidirectional gRPC stream (calls.proto), in batches, because each gRPC
/// message costs much more than a call within it. <see cref="SmallCallSender"/> opens it when calls overlap.
/// </summary>
/// <remarks>
/// Batching uses no timer. Callers that get their responses in one batch usually send their next calls at once, so the sender waits briefly
/// for the callers that it has just woken. The node can decline a call, which is then sent as an ordinary unary call.
/// </remarks>
/// <param name="maxIdleTime">The stream closes after this time without a new call, or when a call has waited this long.</param>
internal sealed class CallStream(TimeSpan maxIdleTime)
{
    public const int MaxRequestBytes = 16 << 10;

    private const int MaxCalls = 1024;

    /// <summary>
    /// The size at which a batch is full. Even with one more call and all cancellations, it stays below the node's limit of 64 KiB.
    /// </summary>
    private const int FullMessageBytes = 32 << 10;
    private const int CallOverheadBytes = 64;

    /// <summary>
    /// The bytes that one stream sends through a proxy, because by default nginx resets a stream whose requests total more than 1 MiB.
    /// </summary>
    private const int MaxProxiedBytes = 768 << 10;

    /// <summary>
    /// Streams are reopened at this age, because a proxy or an application that hosts the node checks a stream only when it opens.
    /// </summary>
    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_openTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A call that takes longer is late, and its caller starts to supervise the node.</summary>
    private static readonly TimeSpan s_lateThreshold = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();

    /// <summary>The calls that await a response, including the unsent ones, by ID.</summary>
    private readonly Dictionary<long, PendingCall> _open = [];
    private readonly Queue<PendingCall> _unsent = [];
    private readonly List<long> _cancelled = [];
    private readonly MonotonicTimestamp _openedAt = MonotonicTimestamp.Now;
    private ITimer? _timer;
    private TaskCompletionSource? _sendSignal;
    private DateTime _checkAt;
    private DateTime _lastCallAt = Scheduler.UtcNow;
    private long _lastId;
    private long _lastSentId;
    private long _bytesLeft = long.MaxValue;

    /// <summary>The number of callers whose calls have completed, but which are still waiting in the thread pool's queue.</summary>
    private int _wokenCallers;
    private volatile bool _isReady;
    private volatile bool _isClosing;
    private bool _cannotSend;

    /// <summary>The client's cluster when the stream was opened, as the request header names it, or null.</summary>
    public string? ClusterHeader { get; init; }

    public bool IsReady => _isReady;

    public bool IsClosing => _isClosing;

    /// <summary>
    /// Whether to send a batch now. Cancellations are sent at once. New calls are held back while woken callers (see
    /// <see cref="_wokenCallers"/>) may still add to the batch, but only until the unsent calls are half of all calls in progress. The node
    /// can then work on one half while this process works on the other.
    /// </summary>
    private bool ShouldSend =>
        _cancelled.Count > 0 || (_unsent.Count > 0 && (_wokenCallers == 0 || 2 * _unsent.Count >= _open.Count + _wokenCallers));

    /// <summary>Runs the stream until it ends. Returns whether the node accepted it.</summary>
    public async Task<bool> RunAsync(CallInvoker calls)
    {
        Exception failure = new IOException("the node ended the stream without a response");
        try
        {
            using var stream = calls.AsyncDuplexStreamingCall(EtcdMethods.Exchange, null, default);
            using var timer = _timer = Scheduler.Time.CreateTimer(_ => OnTimer(stream), null, s_openTimeout, Timeout.InfiniteTimeSpan);

            // The node's first message confirms that it accepts the stream.
            if (!await stream.ResponseStream.MoveNext().AnyContext()) return false;
            if (HasProxy(stream.ResponseHeadersAsync)) _bytesLeft = MaxProxiedBytes;
            _isReady = true;
            lock (_gate) ScheduleCheck(Scheduler.UtcNow);
            _ = SendAsync(stream.RequestStream);
            do Receive(stream.ResponseStream.Current);
            while (await stream.ResponseStream.MoveNext().AnyContext());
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

    /// <summary>Queues a call, or returns null if the stream is not ready, is closing or is full.</summary>
    public PendingCall? TryStart(CommandKind kind, ByteString request, ByteString number, TimeSpan timeout, CancellationToken token)
    {
        if (!_isReady || token.IsCancellationRequested) return null;
        var now = Scheduler.UtcNow;
        var call = new PendingCall(this, new() { Kind = (int)kind, Request = request, Number = number }, now, now + timeout);
        lock (_gate)
        {
            if (_isClosing || _open.Count == MaxCalls) return null;
            call.Message.Id = ++_lastId;
            _lastCallAt = now;
            _open.Add(_lastId, call);
            _unsent.Enqueue(call);
            if (GetDueTime(call) < _checkAt) ScheduleCheck(GetDueTime(call));
            if (ShouldSend) WakeSender();
        }

        return call;
    }

    public void Abandon(PendingCall call, Status status)
    {
        lock (_gate)
        {
            if (call.HasEnded) return;
            call.End(response: null, new(status));
            if (call.Message.Id <= _lastSentId) _cancelled.Add(call.Message.Id);
            WakeSender();
        }
    }

    /// <summary>Counts a caller whose continuation has been queued. The stream's lock must be held.</summary>
    public void OnCallerWoken() => _wokenCallers++;

    public void OnCallerResumed()
    {
        lock (_gate)
        {
            _wokenCallers--;
            if (ShouldSend) WakeSender();
        }
    }

    /// <summary>Whether a proxy has responded, since a node's own web server is Kestrel.</summary>
    private static bool HasProxy(Task<Metadata> headers) =>
        headers.IsCompletedSuccessfully && headers.Result.GetValue("server") is not (null or "Kestrel");

    /// <summary>When the timer must next look at a call: when it becomes late, or else at its deadline.</summary>
    private static DateTime GetDueTime(PendingCall call) =>
        call.IsLate || call.Deadline - call.StartedAt < s_lateThreshold ? call.Deadline : call.StartedAt + s_lateThreshold;

    private static RpcException ToException(StreamedAnswer response) => new(
        new((StatusCode)response.Code, response.Error),
        response.Reason.IsEmpty ? Metadata.Empty : new() { { EtcdErrors.ReasonTrailer, response.Reason.ToByteArray() } });

    private async Task SendAsync(IClientStreamWriter<CallBatch> requests)
    {
        try
        {
            while (await TakeBatchAsync().AnyContext() is { } batch) await requests.WriteAsync(batch).AnyContext();
            await requests.CompleteAsync().AnyContext();
        }
        catch (Exception e)
            when (e is RpcException or IOException or HttpRequestException or InvalidOperationException or OperationCanceledException)
        {
            // Sending has failed. Usually receiving fails too, which ends the stream. But if .NET has silently reopened the stream on a new
            // connection, only the sending side is broken, so have the timer reset the stream.
            lock (_gate)
            {
                _isClosing = true;
                _cannotSend = true;
                ScheduleCheck(Scheduler.UtcNow + s_lateThreshold);
            }
        }
    }

    /// <summary>
    /// Waits for the next batch. Returns null only when the stream is closing and has no open calls, because an open call may still have to
    /// be cancelled.
    /// </summary>
    private async ValueTask<CallBatch?> TakeBatchAsync()
    {
        while (true)
        {
            Task sendSignal;
            lock (_gate)
            {
                if (ShouldSend) return FillBatch();
                if (_isClosing && _open.Count == 0) return null;
                _sendSignal = new(Scheduler.ContinueLater);
                sendSignal = _sendSignal.Task;
            }

            await sendSignal.AnyContext();
        }
    }

    private CallBatch FillBatch()
    {
        var batch = new CallBatch { Cancelled = { _cancelled } };
        _cancelled.Clear();
        var now = Scheduler.UtcNow;
        for (var sizeBytes = 0; sizeBytes < FullMessageBytes && _unsent.TryDequeue(out var call);)
        {
            if (call.Deadline <= now) call.End(response: null, new(new(StatusCode.DeadlineExceeded, "")));
            if (call.HasEnded)
            {
                _open.Remove(call.Message.Id);
                continue;
            }

            call.Message.TimeoutMs = (int)Math.Min(Math.Ceiling((call.Deadline - now).TotalMilliseconds), int.MaxValue);
            batch.Calls.Add(call.Message);
            sizeBytes += CallOverheadBytes + call.Message.Request.Length;
            _bytesLeft -= CallOverheadBytes + call.Message.Request.Length;
            _lastSentId = call.Message.Id;
        }

        if (_bytesLeft <= 0) DeclineFrom(_lastSentId + 1);
        return batch;
    }

    private void Receive(AnswerBatch batch)
    {
        lock (_gate)
        {
            foreach (var response in batch.Answers)
            {
                if (!_open.Remove(response.Id, out var call)) continue;

                // Close the stream if the next attempt needs another node or a new token.
                _isClosing |= response.Code != 0 && (response.Code == (int)StatusCode.Unavailable || EtcdErrors.NeedsLogin(response.Error));
                if (response.Code == 0) call.End(response.IsDeclined ? null : response.Response, error: null);
                else call.End(response: null, ToException(response));
            }

            if (batch.IgnoresFrom > 0) DeclineFrom(batch.IgnoresFrom);
            if (_isClosing) WakeSender();
        }
    }

    /// <summary>
    /// Closes the stream, and ends the calls from <paramref name="firstId"/> on without a result, so that their callers send them as unary
    /// calls.
    /// </summary>
    private void DeclineFrom(long firstId)
    {
        _isClosing = true;
        _unsent.Clear();
        foreach (var (id, call) in _open)
            if (id >= firstId && _open.Remove(id))
                call.End(response: null, error: null);
    }

    /// <summary>
    /// Ends all calls after the stream has ended. A call that was sent fails with an unknown outcome, whatever the stream's status says. An
    /// unsent call is declined, so that its caller sends it as a unary call.
    /// </summary>
    private void End(Exception failure)
    {
        lock (_gate)
        {
            _timer = null;
            DeclineFrom(_lastSentId + 1);
            var lost = new Status(StatusCode.Unavailable, failure.Message, failure);
            foreach (var call in _open.Values) call.End(response: null, new(lost));
            _open.Clear();
            WakeSender();
        }
    }

    /// <summary>
    /// Resets the stream if it never opened, can no longer send, or is closing with no caller still waiting, because its node might never
    /// end it. Otherwise checks the calls.
    /// </summary>
    private void OnTimer(AsyncDuplexStreamingCall<CallBatch, AnswerBatch> stream)
    {
        bool shouldReset;
        lock (_gate) shouldReset = !_isReady || _cannotSend || (_isClosing && _open.Values.All(call => call.HasEnded));
        if (shouldReset) stream.Dispose();
        else Check();
    }

    /// <summary>Ends the calls that are past their deadline, marks the late ones, and closes an idle, stuck or old stream.</summary>
    private void Check()
    {
        lock (_gate)
        {
            var now = Scheduler.UtcNow;
            var next = now + (_cannotSend ? s_lateThreshold : maxIdleTime);
            foreach (var call in _open.Values)
            {
                if (call.Deadline <= now) Abandon(call, new(StatusCode.DeadlineExceeded, ""));
                if (call.HasEnded) continue;
                if (GetDueTime(call) <= now) call.MarkLate();
                if (GetDueTime(call) < next) next = GetDueTime(call);
            }

            var isIdle = _open.Count == 0 && now - _lastCallAt >= maxIdleTime;
            var isStuck = _open.Values.Any(call => now - call.StartedAt >= maxIdleTime);
            if (isIdle || isStuck || _openedAt.Elapsed >= s_maxAge)
            {
                // The stream accepts no more calls, and ends when the open ones have their responses.
                _isClosing = true;
                WakeSender();
            }

            ScheduleCheck(next);
        }
    }

    private void ScheduleCheck(DateTime time)
    {
        _checkAt = time;
        var milliseconds = Math.Clamp(Math.Ceiling((time - Scheduler.UtcNow).TotalMilliseconds), 1, maxIdleTime.TotalMilliseconds);
        _timer?.Change(TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);
    }

    private void WakeSender()
    {
        _sendSignal?.SetResult();
        _sendSignal = null;
    }
}
