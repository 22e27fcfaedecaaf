using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Server.Errors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Writes responses with backpressure, and disconnects clients that stop reading. A stalled client's call is aborted after
/// <see cref="Timeout"/>, or earlier if other clients need the memory that it has reserved (<see cref="ClientCall.Memory"/>).
/// </summary>
internal sealed class SlowClientGuard(TimeProvider time, ILogger log)
{
    /// <summary>How long a client may take to send or read <see cref="ChunkBytes"/> bytes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public const int ChunkBytes = 32 << 10;

    /// <summary>
    /// A fast client (<see cref="ClientCall.IsFast"/>) gets this many pieces per flush instead of one, because each wait for a flush costs
    /// two thread switches.
    /// </summary>
    public const int FastPieces = 16;

    /// <summary>The buffer size for a fast client.</summary>
    public const int LargeBlockBytes = 64 << 10;

    private static readonly TimeSpan s_warningPeriod = TimeSpan.FromMinutes(1);
    private readonly LogThrottle _warnings = new(time, s_warningPeriod);

    /// <summary>
    /// The size of a piece: how much is written before the server waits for the client to read it. It is less than <see cref="ChunkBytes"/>
    /// if the heap is small.
    /// </summary>
    public static int PieceBytes { get; } = HeapBudget.Process.SocketBufferBytes / 2;

    /// <summary>Waits for a flush, during which the budget may reclaim <paramref name="memory"/> for other clients.</summary>
    /// <exception cref="StalledClientException">The client has stopped reading.</exception>
    public static async ValueTask<FlushResult> WaitAsync(
        ValueTask<FlushResult> flush, MemoryReservation? memory, TimeProvider time, int sizeBytes = 0)
    {
        if (flush.IsCompleted) return await flush;
        var flushing = flush.AsTask();
        var expired = new TaskCompletionSource(Scheduler.ContinueLater);
        using (var wait = memory?.Budget.StalledClients.Begin(memory, time, flushing))
        using (new ClientTimeout(time, Timeout * Math.Max(1, sizeBytes / ChunkBytes), () => expired.TrySetResult()))
            await Task.WhenAny(flushing, expired.Task, wait?.Reclaimed ?? expired.Task);
        if (expired.Task.IsCompleted && !flushing.IsCompleted)
            throw new StalledClientException($"it read less than {ChunkBytes >> 10} KiB in {Timeout.TotalSeconds} s");

        // An empty reservation means that the budget has reclaimed the memory.
        return memory is not { SizeBytes: 0 }
            ? await flushing
            : throw new StalledClientException("it had stopped reading, and other clients needed its memory (limits.client-memory)");
    }

    /// <summary>Writes the bytes for a fast client into a few large buffers. Otherwise the writer would take many small ones.</summary>
    public static void WriteLarge(PipeWriter writer, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var buffer = writer.GetSpan(Math.Min(bytes.Length, LargeBlockBytes / 4));
            var length = Math.Min(bytes.Length, buffer.Length);
            bytes[..length].CopyTo(buffer);
            writer.Advance(length);
            bytes = bytes[length..];
        }
    }

    /// <summary>Writes the rest of a response, and waits until the client has read nearly all of it or is disconnected.</summary>
    /// <param name="call">The call.</param>
    /// <param name="rest">The bytes to write. If there are none, only what was written before is flushed.</param>
    /// <param name="memory">The reservation for these bytes, if it is not that of the call.</param>
    /// <returns>False if the client has disconnected.</returns>
    public async ValueTask<bool> WriteAsync(ClientCall call, ReadOnlyMemory<byte> rest, MemoryReservation? memory = null)
    {
        var (writer, aborted) = (call.Body, call.Aborted);
        try
        {
            do
            {
                var piece = rest[..Math.Min(rest.Length > PieceBytes && call.IsFast ? FastPieces * PieceBytes : PieceBytes, rest.Length)];
                rest = rest[piece.Length..];
                var isLarge = piece.Length > PieceBytes;
                if (isLarge) WriteLarge(writer, piece.Span);

                // PipeWriter.WriteAsync also flushes, but not for an empty piece. A large piece has already been written, and needs only
                // the flush.
                var flush = piece.IsEmpty || isLarge ? writer.FlushAsync(aborted) : writer.WriteAsync(piece, aborted);
                if (!flush.IsCompleted) flush = WaitAsync(flush, memory ?? call.Memory, time, piece.Length);
                var written = await flush;
                if (written.IsCompleted || written.IsCanceled) return false;
            }
            while (!rest.IsEmpty);
            return true;
        }
        catch (StalledClientException stalled)
        {
            Disconnect(call, stalled);
            return false;
        }
        catch (InvalidOperationException) when (time.GetUtcNow().UtcDateTime >= call.Deadline)
        {
            // Grpc.AspNetCore has ended the response at its deadline.
            return false;
        }
    }

    /// <summary>Aborts the request without a status, which a stalled client would not read, and logs the reason.</summary>
    public void Disconnect(ClientCall call, StalledClientException stalled)
    {
        var client = call.Client;
        if (_warnings.Allows(client?.Address.ToString() ?? ""))
            log.LogWarning("disconnected {Client}:{Port}: {Reason}", client?.Address, client?.Port ?? 0, stalled.Message);
        call.Abort();
    }
}
