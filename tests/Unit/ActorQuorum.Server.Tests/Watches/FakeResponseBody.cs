using System.Buffers;
using System.IO.Pipelines;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>A response body. In slow mode, each flush blocks until the test calls <see cref="Read"/>.</summary>
internal sealed class FakeResponseBody : PipeWriter
{
    private TaskCompletionSource<FlushResult>? _reading;
    private int _flushes;

    /// <summary>The events that were written after their response's head.</summary>
    public ArrayBufferWriter<byte> Written { get; } = new();

    public bool IsSlow { get; set; }

    public int Flushes => Volatile.Read(ref _flushes);

    public void Read() => Interlocked.Exchange(ref _reading, null)!.SetResult(default);

    public override void Advance(int bytes) => Written.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => Written.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void CancelPendingFlush() => throw new NotSupportedException();

    public override void Complete(Exception? exception = null) => throw new NotSupportedException();

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        var reading = IsSlow ? _reading = new(TaskCreationOptions.RunContinuationsAsynchronously) : null;
        Interlocked.Increment(ref _flushes);
        return reading is null ? default : new(reading.Task);
    }
}
