using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Wraps the request body of a LeaseKeepAlive stream, so that an HTTP/2 stream reset reads as a normal end of the stream. etcd's client
/// resets the stream after a single keep-alive, and propagating the exception through all layers would cost more than the keep-alive
/// itself.
/// </summary>
internal sealed class ResetTolerantReader(PipeReader body) : PipeReader, IRequestBodyPipeFeature
{
    public bool WasReset { get; private set; }

    PipeReader IRequestBodyPipeFeature.Reader => this;

    private static ReadResult End => new(ReadOnlySequence<byte>.Empty, isCanceled: false, isCompleted: true);

    public static ResetTolerantReader Install(HttpContext context)
    {
        var reader = new ResetTolerantReader(context.Request.BodyReader);
        context.Features.Set<IRequestBodyPipeFeature>(reader);
        return reader;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            return WasReset ? End : await body.ReadAsync(cancellationToken);
        }
        catch (IOException failure) when (failure is not BadHttpRequestException)
        {
            WasReset = true;
            return End;
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        result = End;
        return WasReset || body.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!WasReset) body.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => body.CancelPendingRead();

    public override void Complete(Exception? exception = null) => body.Complete(exception);
}
