using System.IO.Pipelines;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// Wraps a connection's output pipe to delay HTTP/2 PING acknowledgements briefly, so that they are sent together with the next frame.
/// grpc-go pings after each response to size its flow-control window, and a separate packet for each acknowledgement would double the
/// server's socket writes.
/// </summary>
/// <param name="transport">A connection without TLS. Its pipe must accept writes during a flush, which a TLS stream does not.</param>
/// <param name="time">Measures the delay.</param>
internal sealed class PingBatching(IDuplexPipe transport, TimeProvider time) : PipeWriter, IDuplexPipe, IDisposable
{
    /// <summary>The longest wait for another frame. Pings that arrive further apart than this are acknowledged immediately.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(10);

    /// <summary>The size of a PING frame: a nine-byte header and eight bytes of data.</summary>
    private const int FrameBytes = 17;

    private readonly PipeWriter _output = transport.Output;
    private readonly Lock _gate = new();
    private Memory<byte> _buffer;
    private long _unflushedBytes;
    private bool _beginsWithAck;
    private long? _lastAckAt;
    private ITimer? _timer;
    private bool _isTimerRunning;

    /// <summary>
    /// Whether an acknowledgement is being delayed. While it is, the timer may flush, so the output may be used only under the lock.
    /// </summary>
    private volatile bool _isWaiting;

    public PipeReader Input { get; } = transport.Input;

    public PipeWriter Output => this;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _unflushedBytes;

    /// <summary>The header of a PING frame with the flag ACK (RFC 9113 §6.7).</summary>
    private static ReadOnlySpan<byte> AckHeader => [0, 0, 8, 6, 1, 0, 0, 0, 0];

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        EndWait();
        _buffer = _output.GetMemory(sizeHint);
        return _buffer;
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        if (_unflushedBytes == 0) _beginsWithAck = _buffer.Span.StartsWith(AckHeader);
        _unflushedBytes += bytes;
        _output.Advance(bytes);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        EndWait();
        _buffer = default;
        if (_beginsWithAck && _unflushedBytes == FrameBytes && TryBeginWait()) return default;
        _unflushedBytes = 0;
        return _output.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => _output.CancelPendingFlush();

    public override void Complete(Exception? exception = null)
    {
        EndWait();
        _output.Complete(exception);
    }

    public void Dispose()
    {
        EndWait();
        _timer?.Dispose();
    }

    private bool TryBeginWait()
    {
        var isFrequent = _lastAckAt is { } previous && time.GetElapsedTime(previous) < MaxDelay;
        _lastAckAt = time.GetTimestamp();
        if (!isFrequent) return false;

        // Make sure that the next flush is not delayed too, even if the timer flushes first. Kestrel gets backpressure only from a real
        // flush, and needs it when a client sends pings but does not read.
        _beginsWithAck = false;
        lock (_gate)
        {
            _isWaiting = true;
            _timer ??= time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            if (!_isTimerRunning) _timer.Change(MaxDelay, Timeout.InfiniteTimeSpan);
            _isTimerRunning = true;
        }

        return true;
    }

    private void EndWait()
    {
        if (!_isWaiting) return;
        lock (_gate) _isWaiting = false;
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            _isTimerRunning = false;
            try
            {
#pragma warning disable CA2012 // A pipe allows only one waiter, and that is Kestrel's next flush.
                if (_isWaiting) _ = _output.FlushAsync();
#pragma warning restore CA2012
            }
#pragma warning disable CA1031 // The pipe throws the socket's error, and does so again at the next flush.
            catch (Exception)
#pragma warning restore CA1031
            {
                // An exception from a timer would end the process.
            }

            _isWaiting = false;
        }
    }
}
