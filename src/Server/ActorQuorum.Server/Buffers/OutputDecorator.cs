using System.IO.Pipelines;

namespace ActorQuorum.Server.Buffers;

/// <summary>Replaces a connection's transport, so that a subclass can intercept what Kestrel writes to it.</summary>
internal abstract class OutputDecorator(PipeReader input, PipeWriter output) : PipeWriter, IDuplexPipe
{
    public PipeReader Input => input;

    public PipeWriter Output => this;

    public override bool CanGetUnflushedBytes => Inner.CanGetUnflushedBytes;

    public override long UnflushedBytes => Inner.UnflushedBytes;

    protected PipeWriter Inner => output;

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void CancelPendingFlush() => Inner.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => Inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => Inner.CompleteAsync(exception);
}
