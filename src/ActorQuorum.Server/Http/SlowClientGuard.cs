using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Http;

/// <summary>Writes large responses at the client's pace. A client that stops reading is disconnected to free its memory.</summary>
internal sealed class SlowClientGuard(TimeProvider time, ILogger log)
{
    /// <summary>How long a client may take to send or read one chunk.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public const int ChunkBytes = 32 << 10;

    private static readonly TimeSpan s_warningPeriod = TimeSpan.FromMinutes(1);
    private readonly LogThrottle _warnings = new(time, s_warningPeriod);

    /// <summary>Writes the rest of an answer, and waits until the client has read nearly all of it, or is disconnected.</summary>
    public async Task WriteAsync(HttpContext context, ReadOnlyMemory<byte> rest)
    {
        var writer = context.Response.BodyWriter;
        var sizeBytes = writer.UnflushedBytes + rest.Length;
        if (sizeBytes <= MemoryBudget.SmallBytes)
        {
            await FlushAsync(writer, rest, context.RequestAborted);
            return;
        }

        using var timeout = new CancellationTokenSource(Timeout, time);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, timeout.Token);
        try
        {
            FlushResult written;
            do
            {
                var chunk = rest[..Math.Min(ChunkBytes, rest.Length)];
                rest = rest[chunk.Length..];
                written = await FlushAsync(writer, chunk, cancellation.Token);
                timeout.CancelAfter(Timeout);
            }
            while (!rest.IsEmpty && !written.IsCompleted && !written.IsCanceled);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            Disconnect(
                context, new($"it read less than {ChunkBytes >> 10} KiB of an answer of {sizeBytes} bytes in {Timeout.TotalSeconds} s"));
        }
    }

    /// <summary>Aborts the request without a status, which a stalled client would not read, and logs the reason.</summary>
    public void Disconnect(HttpContext context, StalledClientException stalled)
    {
        var connection = context.Connection;
        if (_warnings.Allows(connection.RemoteIpAddress?.ToString() ?? ""))
            log.LogWarning("disconnected {Client}:{Port}: {Reason}", connection.RemoteIpAddress, connection.RemotePort, stalled.Message);
        context.Abort();
    }

    // Kestrel flushes after a write, unless the write is empty.
    private static ValueTask<FlushResult> FlushAsync(PipeWriter writer, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken) =>
        bytes.IsEmpty ? writer.FlushAsync(cancellationToken) : writer.WriteAsync(bytes, cancellationToken);
}
