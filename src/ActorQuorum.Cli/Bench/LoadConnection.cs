using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;

namespace ActorQuorum.Cli.Bench;

/// <summary>
/// A minimal HTTP/2 client connection with which <c>aq bench</c> generates gRPC load. Several simulated callers share the connection, each
/// with one request in flight (a closed loop). A single loop reads the responses and sends the next batch of requests in one write.
/// </summary>
/// <remarks>
/// The frames are written by hand because the benchmark competes with the nodes for CPU time: with Grpc.Net.Client, it reports only 0.7 of
/// the puts and half of the gets that three nodes on the same two cores can serve.
/// </remarks>
/// <param name="targets">The endpoints. When the connection is lost, it reconnects to the next endpoint.</param>
/// <param name="first">The index of the first endpoint to use.</param>
/// <param name="callers">The number of concurrent requests.</param>
internal sealed partial class LoadConnection(LoadTarget[] targets, int first, int callers)
{
    private const int ReceiveBytes = 256 << 10;
    private const int FrameHeaderBytes = 9;
    private const int FrameLimitBytes = 16 << 10;
    private const int DefaultWindow = 65_535;
    private const int MaxWindow = int.MaxValue;
    private const byte EndStream = 0x1;
    private const byte Acknowledgement = 0x1;
    private const byte EndHeaders = 0x4;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan PauseAfterLoss = TimeSpan.FromMilliseconds(200);

    private readonly Caller[] _callers = new Caller[callers];

    /// <summary>Unseeded, because a run that used the same keys as the previous run would find them in the server's cache.</summary>
    private readonly Random _random = new();
    private readonly Dictionary<int, int> _callerByStream = [];

    /// <summary>The indexes of the callers whose messages are waiting for a larger flow-control window.</summary>
    private readonly List<int> _blockedCallers = [];
    private readonly ArrayBufferWriter<byte> _output = new(64 << 10);
    private readonly byte[] _input = new byte[ReceiveBytes];
    private int _targetIndex = first % targets.Length;
    private Stream? _stream;
    private int _inputLength;
    private int _lastStreamId;
    private long _connectionWindow;
    private int _streamWindow;
    private long _receivedBytes;
    private bool _hasFailed;

    public LoadCounts Counts { get; private set; } = new();

    public bool IsOpen => _stream is not null;

    private LoadTarget Target => targets[_targetIndex];

    /// <summary>Sends requests until the workload is finished or the token is cancelled.</summary>
    public async Task RunAsync(Workload load, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                if (_stream is null) await OpenAsync(cancellationToken);
                for (var caller = 0; caller < _callers.Length; caller++) StartNext(caller, load);
                await ExchangeAsync(load, cancellationToken);
                return;
            }
            catch (OperationCanceledException)
            {
                Counts.PendingAtEnd += _callerByStream.Count;
                Close();
                return;
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                HandleConnectionLoss($"{Target.Address}: {e.Message}", load);
                if (load.IsFinished || !await TryDelayAsync(PauseAfterLoss, cancellationToken)) return;
            }
        }
    }

    public void ResetCounts() => Counts = new();

    public void Close()
    {
        _stream?.Dispose();
        _stream = null;
        _callerByStream.Clear();
        _blockedCallers.Clear();
    }

    private static async Task<bool> TryDelayAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        await Task.Delay(pause, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !cancellationToken.IsCancellationRequested;
    }

    /// <summary>Counts the requests in flight as failed, and selects the next endpoint for reconnecting.</summary>
    private void HandleConnectionLoss(string reason, Workload load)
    {
        foreach (var caller in _callerByStream.Values) load.OnRequestCompleted(_callers[caller].Key, hasSucceeded: false);
        Counts.RecordFailure(reason, Math.Max(1, _callerByStream.Count));
        Close();
        _targetIndex = (_targetIndex + 1) % targets.Length;
    }

    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(ConnectTimeout);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(Target.Remote.Host, Target.Remote.Port, timeout.Token);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            _stream = Target.Tls is { } tls ? await tls.HandshakeAsync(stream, Target.Remote.Host, timeout.Token) : stream;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
                throw new IOException($"could not connect within {ConnectTimeout.TotalSeconds} s", e);
            throw;
        }

        _inputLength = 0;
        _lastStreamId = -1;
        _receivedBytes = 0;
        _connectionWindow = DefaultWindow;
        _streamWindow = DefaultWindow;
        _output.ResetWrittenCount();
        _output.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);

        // Three settings of six bytes each: disable the dynamic table (1) and server push (2), and make the stream window (4) larger than
        // any response (RFC 9113 §6.5.2).
        var settings = WriteFrame(FrameKind.Settings, 0, 0, 18);
        WriteSetting(settings, 1, 0);
        WriteSetting(settings[6..], 2, 0);
        WriteSetting(settings[12..], 4, MaxWindow);
        OpenWindow(MaxWindow - DefaultWindow);
    }

    private static void WriteSetting(Span<byte> into, ushort id, int value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(into, id);
        BinaryPrimitives.WriteInt32BigEndian(into[2..], value);
    }

    /// <summary>Adds a frame to the next socket write. Returns the space for its payload, which is valid until the next frame.</summary>
    private Span<byte> WriteFrame(FrameKind kind, byte flags, int stream, int payloadBytes)
    {
        // The header is a 3-byte length, the type, the flags and a 4-byte stream ID (RFC 9113 §4.1).
        var frame = _output.GetSpan(FrameHeaderBytes + payloadBytes);
        BinaryPrimitives.WriteInt32BigEndian(frame, payloadBytes << 8);
        frame[3] = (byte)kind;
        frame[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], stream);
        _output.Advance(FrameHeaderBytes + payloadBytes);
        return frame.Slice(FrameHeaderBytes, payloadBytes);
    }

    private void OpenWindow(int bytes) => BinaryPrimitives.WriteInt32BigEndian(WriteFrame(FrameKind.WindowUpdate, 0, 0, 4), bytes);

    private void StartNext(int index, Workload load)
    {
        if (!load.TryNext(_random, out var kind, out var key)) return;

        // A client's stream IDs are odd: 1, 3, 5 and so on.
        _lastStreamId += 2;
        var template = Target.Template(kind);
        _callers[index] = new()
        {
            Stream = _lastStreamId, Kind = kind, Key = key, Window = _streamWindow, Started = Stopwatch.GetTimestamp(),
        };
        _callerByStream.Add(_lastStreamId, index);
        template.HeaderBlock.CopyTo(WriteFrame(FrameKind.Headers, EndHeaders, _lastStreamId, template.HeaderBlock.Length));
        if (!TrySendMessage(index)) _blockedCallers.Add(index);
    }

    /// <summary>Writes as much of a request's message as flow control allows. Returns whether all of it was written.</summary>
    private bool TrySendMessage(int index)
    {
        ref var caller = ref _callers[index];
        var template = Target.Template(caller.Kind);
        while (caller.SentBytes < template.MessageBytes)
        {
            var left = template.MessageBytes - caller.SentBytes;
            var piece = (int)Math.Min(Math.Min(left, FrameLimitBytes), Math.Min(_connectionWindow, caller.Window));

            // Wait for a larger window rather than split the start of the message, which contains the key.
            if (piece < left && piece < template.HeadBytes) return false;
            var flags = piece == left ? EndStream : (byte)0;
            template.CopyTo(WriteFrame(FrameKind.Data, flags, caller.Stream, piece), caller.SentBytes, caller.Key);
            caller.SentBytes += piece;
            caller.Window -= piece;
            _connectionWindow -= piece;
        }

        return true;
    }

    private void ResumeBlockedCallers()
    {
        for (var i = 0; i < _blockedCallers.Count;)
        {
            if (TrySendMessage(_blockedCallers[i])) _blockedCallers.RemoveAt(i);
            else i++;
        }
    }

    private async Task ExchangeAsync(Workload load, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_output.WrittenCount > 0) await _stream!.WriteAsync(_output.WrittenMemory, cancellationToken);
            _output.ResetWrittenCount();
            if (_callerByStream.Count == 0) return;
            var received = await _stream!.ReadAsync(_input.AsMemory(_inputLength), cancellationToken);
            if (received == 0) throw new IOException("the server closed the connection");
            _inputLength += received;
            HandleFrames(load);

            // Pause after a failure, or requests that fail immediately would be retried in a tight loop.
            if (!_hasFailed) continue;
            _hasFailed = false;
            await TryDelayAsync(PauseAfterError, cancellationToken);
        }
    }

    private void CompleteRequest(int stream, int status, string? message, Workload load)
    {
        if (!_callerByStream.Remove(stream, out var index)) return;
        ref var caller = ref _callers[index];
        if (_blockedCallers.Count > 0) _blockedCallers.Remove(index);
        load.OnRequestCompleted(caller.Key, hasSucceeded: status == 0);
        if (status != 0)
        {
            _hasFailed = true;
            Counts.RecordFailure($"{Target.Address}: {message ?? $"gRPC status {status}"}", 1);
        }

        // A response that is shorter than a value means that the key was not found.
        else if (caller.Kind == LoadKind.Get && caller.ReceivedBytes < Target.ValueBytes)
        {
            Counts.NotFound++;
        }
        else if (caller.Started >= load.MeasureFrom)
        {
            Counts.GetLatencies(caller.Kind).Record((long)Stopwatch.GetElapsedTime(caller.Started).TotalMicroseconds);
        }

        StartNext(index, load);
    }

    /// <summary>The request that one simulated caller has in flight.</summary>
    private struct Caller
    {
        public int Stream;
        public LoadKind Kind;
        public int Key;
        public long Started;
        public int SentBytes;
        public long Window;
        public int ReceivedBytes;
    }
}
