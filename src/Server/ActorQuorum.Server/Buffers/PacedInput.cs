using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Buffers;

/// <summary>
/// Wraps a connection's input pipe so that Kestrel accepts no requests while evicted connections still occupy much memory. Their streams
/// are freed only after the thread pool has run them, and Kestrel can parse new requests faster than that.
/// </summary>
internal sealed class PacedInput(PipeReader input, ConnectionMemory memory) : PipeReader
{
    /// <summary>Limits the delay of one read to a second, in case an evicted connection never ends.</summary>
    private const int MaxPauses = 100;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(10);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var result = await input.ReadAsync(cancellationToken);
        for (var pauses = 0; pauses < MaxPauses && memory.Budget.HasEvictionBacklog && !memory.IsEvicted; pauses++)
            await Task.Delay(s_pause, memory.Budget.Time, CancellationToken.None);
        return memory.IsEvicted ? throw new ConnectionAbortedException(ConnectionMemory.EvictionReason) : result;
    }

    public override bool TryRead(out ReadResult result) => input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => input.CompleteAsync(exception);
}
