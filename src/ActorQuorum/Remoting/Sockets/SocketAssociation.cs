using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting.Lanes;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>
/// One TCP or TLS connection to another member, as Akka.Remote's association handle for <see cref="SocketTransport"/>. Outgoing frames are
/// buffered until the <see cref="EventLoop"/> has run the actors that are ready, so that a single system call sends everything they wrote.
/// Two buffers alternate, one being filled while the other is sent. The connection is closed if its queue overflows or the peer stops
/// reading.
/// </summary>
internal sealed class SocketAssociation : AssociationHandle, ILaneConnection
{
    private readonly Stream _stream;
    private readonly FrameBuffer _received;
    private readonly SocketTransport _transport;
    private readonly Action _flush;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private SendBuffer _waiting = new();
    private SendBuffer _sending = new();
    private bool _hasWritten;
    private bool _isFlushScheduled;
    private bool _isSending;
    private bool _isClosing;
    private bool _isClosed;

    /// <summary>Takes ownership of a stream after its TLS handshake, if there is one.</summary>
    public SocketAssociation(SocketTransport transport, Stream stream, FrameBuffer received, Address local, Address remote)
        : base(local, remote)
    {
        _transport = transport;
        _stream = stream;
        _received = received;
        _flush = Flush;
        Progress = new(transport.Time, transport.Options.StallTimeout);

        // The read loop must not run on the thread of the actor that registers the handler.
        ReadHandlerSource = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>The address that the dialled name resolved to. Null if no name was dialled.</summary>
    public IPAddress? Resolved { get; init; }

    public LinkProgress Progress { get; }

    /// <summary>Whether the peer has opened the connection.</summary>
    public bool IsInbound { get; set; }

    public Task Closed => _closed.Task;

    public PeerQueue Queue
    {
        get
        {
            lock (_gate) return new(_waiting.Frames + _sending.Frames, (long)_waiting.SizeBytes + _sending.SizeBytes);
        }
    }

    /// <summary>Starts reading as soon as Akka has registered a reader.</summary>
    public void Start() => _ = ReadAsync();

    public override bool Write(ByteString payload)
    {
        bool fits;
        lock (_gate)
        {
            if (_isClosing || _isClosed) return false;
            fits = CanQueue(payload.Length);
            if (fits) _waiting.AppendFrame(payload.Span);
            _hasWritten = true;
        }

        EndWrite(fits);

        // Offer this connection to the lane, the fast path that then writes through TryWrite and bypasses Akka.Remote's actors.
        if (fits && _transport.Lanes.AreEnabled) OutboundLane.OnWritten(this, payload.Memory);
        return fits;
    }

    public bool TryWrite(in RemoteFrame frame)
    {
        bool fits;
        lock (_gate)
        {
            if (_isClosing || _isClosed) return false;
            fits = CanQueue(frame.SizeBytes);
            if (fits) _waiting.AppendFrame(frame);
        }

        EndWrite(fits);
        return fits;
    }

    [Obsolete("Akka.Remote marks this method as obsolete, but still calls it.")]
    public override void Disassociate() => CloseAfterSending();

    /// <summary>Closes the connection once all buffered frames, such as Akka's disassociate message, have been sent.</summary>
    public void CloseAfterSending()
    {
        lock (_gate)
        {
            _isClosing = true;
            if (_isSending || _waiting.SizeBytes > 0) return;
        }

        Close(DisassociateInfo.Unknown);
    }

    /// <summary>Closes the connection now, and notifies Akka.</summary>
    public void Close(DisassociateInfo info)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
            _waiting.Release();
        }

        _stream.Dispose();
        _transport.OnClosed(this);
        _closed.SetResult();
        ReadHandlerSource.Task.ContinueWith(
            reader => reader.Result.Notify(new Disassociated(info)),
            CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    public void Fail(string kind, string reason)
    {
        _transport.Warn(kind, RemoteAddress, $"Closed the connection with {RemoteAddress.Host}:{RemoteAddress.Port}: {reason}.");
        Close(DisassociateInfo.Unknown);
    }

    /// <summary>Queues a frame that Akka.Remote reads as a heartbeat, such as a progress receipt or a membership announcement.</summary>
    public bool TrySendHeartbeat(ReadOnlySpan<byte> frame)
    {
        lock (_gate)
        {
            // The peer expects Akka's handshake as the first frame.
            if (!_hasWritten || _isClosing || _isClosed || !CanQueue(0)) return false;
            _waiting.AppendFrame(frame);
        }

        ScheduleFlush();
        return true;
    }

    // Use reference equality. Akka's default compares addresses, which two connections can share.
    public override bool Equals(object? obj) => ReferenceEquals(this, obj);

    public override int GetHashCode() => RuntimeHelpers.GetHashCode(this);

    private bool CanQueue(int sizeBytes) => sizeBytes <= _transport.Options.SendQueueBytes - _waiting.SizeBytes;

    private void EndWrite(bool wasQueued)
    {
        if (wasQueued) ScheduleFlush();
        else Fail("queue", $"more than {_transport.Options.SendQueueBytes} bytes are queued for it");
    }

    private void ScheduleFlush()
    {
        if (!Interlocked.Exchange(ref _isFlushScheduled, true)) EventLoop.RunAfterWork(_flush);
    }

    private void Flush()
    {
        lock (_gate)
        {
            _isFlushScheduled = false;

            // A send that is already in progress will pick up the queued bytes.
            if (_isClosed || _isSending) return;
            _isSending = true;
            (_waiting, _sending) = (_sending, _waiting);
        }

        _ = SendAsync();
    }

    /// <summary>Sends until no bytes are waiting. Runs on the caller's thread, unless the socket would block.</summary>
    private async Task SendAsync()
    {
        try
        {
            do
            {
                for (var slice = 0; slice < _sending.Slices; slice++)
                {
                    var write = _stream.WriteAsync(_sending.GetSlice(slice));
                    if (write.IsCompletedSuccessfully) write.GetAwaiter().GetResult();
                    else await WaitWhilePeerReadsAsync(write.AsTask()).ConfigureAwait(false);
                }
            }
            while (HasMoreToSend());
        }
        catch (TimeoutException)
        {
            Fail("stall", $"it has not read any data for {_transport.Options.StallTimeout.TotalSeconds:0.#} s");
        }
        catch (Exception cause) when (IsDisconnect(cause))
        {
            Close(DisassociateInfo.Unknown);
        }
    }

    /// <summary>
    /// Waits for a write, and extends the stall timeout for as long as the peer sends receipts (small frames that confirm that it is still
    /// reading).
    /// </summary>
    private async Task WaitWhilePeerReadsAsync(Task write)
    {
        var silence = TimeSpan.Zero;
        while (true)
        {
            await write.WaitAsync(_transport.Options.StallTimeout - silence, _transport.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (write.IsCompleted) break;
            silence = Progress.ReceiptAge ?? throw new TimeoutException();
        }

        await write.ConfigureAwait(false);
    }

    private bool HasMoreToSend()
    {
        bool isDone;
        lock (_gate)
        {
            _sending.Clear();
            if (_waiting.SizeBytes > 0 && !_isClosed)
            {
                (_waiting, _sending) = (_sending, _waiting);
                return true;
            }

            _isSending = false;
            isDone = _isClosing;
        }

        if (isDone) Close(DisassociateInfo.Unknown);
        return false;
    }

    private async Task ReadAsync()
    {
        try
        {
            var reader = await ReadHandlerSource.Task.WaitAsync(_transport.Options.HandshakeTimeout).ConfigureAwait(false);
            await new SocketReader(this, _transport, _received, reader).RunAsync().ConfigureAwait(false);
        }
        catch (FrameSizeException cause)
        {
            Fail("size", cause.Message);
        }
        catch (Exception cause) when (cause is TimeoutException || IsDisconnect(cause))
        {
            // The finally block closes the connection.
        }
        finally
        {
            Close(DisassociateInfo.Unknown);
            _received.Dispose();
        }
    }

    private static bool IsDisconnect(Exception cause) =>
        cause is IOException or SocketException or ObjectDisposedException or InvalidOperationException;
}
