using System.IO.Pipelines;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// Wraps a connection's output pipe so that large responses to a fast client are written into large buffers. Otherwise the pipe would rent
/// one buffer per 4 KiB, which exhausts the shared pool and makes the socket pin each buffer separately.
/// </summary>
internal sealed class BulkOutput(IDuplexPipe transport, ConnectionMemory memory)
    : OutputDecorator(new PacedInput(transport.Input, memory), transport.Output)
{
    private int _unflushedBytes;

    /// <summary>The unused part of the current buffer.</summary>
    private int _availableBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needsBuffer = _availableBytes < Math.Max(1, sizeHint);
        if (needsBuffer && _unflushedBytes >= ConnectionMemory.BlockBytes && memory.IsFast)
            sizeHint = Math.Max(sizeHint, SlowClientGuard.LargeBlockBytes);
        var buffer = Inner.GetMemory(sizeHint);
        _availableBytes = buffer.Length;
        return buffer;
    }

    public override void Advance(int bytes)
    {
        Inner.Advance(bytes);
        _availableBytes -= bytes;
        _unflushedBytes += bytes;
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        _unflushedBytes = 0;
        _availableBytes = 0;
        return Inner.FlushAsync(cancellationToken);
    }
}
