using System.IO.Pipelines;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// Wraps a connection's output pipe so that large responses to a fast client are written into large buffers. Otherwise the pipe would rent
/// one buffer per 4 KiB, which exhausts the shared pool and makes the socket pin each buffer separately.
/// </summary>
internal sealed class BulkOutput(IDuplexPipe transport, ConnectionMemory memory) : PipeWriter, IDuplexPipe
{
    private readonly PipeWriter _output = transport.Output;
    private int _unflushedBytes;

    /// <summary>The unused part of the current buffer.</summary>
    private int _roomBytes;

    public PipeReader Input { get; } = transport.Input;

    public PipeWriter Output => this;

    public override bool CanGetUnflushedBytes => _output.CanGetUnflushedBytes;

    public override long UnflushedBytes => _output.UnflushedBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needsBuffer = _roomBytes < Math.Max(1, sizeHint);
        if (needsBuffer && _unflushedBytes >= ConnectionMemory.BlockBytes && memory.IsFast)
            sizeHint = Math.Max(sizeHint, SlowClientGuard.LargeBlockBytes);
        var room = _output.GetMemory(sizeHint);
        _roomBytes = room.Length;
        return room;
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        _output.Advance(bytes);
        _roomBytes -= bytes;
        _unflushedBytes += bytes;
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        _unflushedBytes = 0;
        _roomBytes = 0;
        return _output.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => _output.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => _output.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => _output.CompleteAsync(exception);
}
