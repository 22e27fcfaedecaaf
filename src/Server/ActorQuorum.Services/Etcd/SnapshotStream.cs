using ActorQuorum.Etcd;
using ActorQuorum.Requests;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Streams a backup to the client in chunks, for <see cref="MaintenanceService.Snapshot"/>. As in etcd, the last 32 bytes are the SHA-256
/// hash of all bytes before them.
/// </summary>
internal static class SnapshotStream
{
    private const int ChunkBytes = 64 << 10;
    private const int BufferBytes = 4 * ChunkBytes;

    /// <summary>
    /// A client that accepts no data for this long is disconnected, because its snapshot occupies disk space on the node. Kestrel's
    /// MinResponseDataRate does not catch a client that lets its HTTP/2 flow-control window drop to zero.
    /// </summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    /// <summary>Sends and disposes a snapshot. The call holds only two buffers, however slow the client is.</summary>
    /// <exception cref="QuorumException">The node aborted the export to reclaim its disk space.</exception>
    /// <exception cref="StalledClientException">The client stopped reading.</exception>
    public static async Task SendAsync(
        SnapshotExport export, ResponseHeader header, IAsyncStreamWriter<SnapshotResponse> client, TimeProvider time,
        CancellationToken cancellationToken)
    {
        using var ownedExport = export;
        using var stalled = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, export.Aborted, stalled.Token);
        await foreach (var (chunk, remainingBytes) in ReadChunksAsync(export))
        {
            var response = new SnapshotResponse
            {
                Header = header,
                RemainingBytes = (ulong)remainingBytes,
                Blob = UnsafeByteOperations.UnsafeWrap(chunk),
            };
            try
            {
                stalled.CancelAfter(s_timeout);

                // Cancel only the wait. Cancelling the write would end the call without a status.
                await client.WriteAsync(response, CancellationToken.None).WaitAsync(cancellation.Token);
            }
            catch (OperationCanceledException) when (stalled.IsCancellationRequested)
            {
                throw new StalledClientException($"it did not read a snapshot of {export.SizeBytes} bytes for {s_timeout.TotalSeconds} s");
            }
            catch (OperationCanceledException) when (export.Aborted.IsCancellationRequested)
            {
                export.ThrowIfAborted();
                throw;
            }

            // Pause the timeout during the next disk read, so that a slow disk is not blamed on the client.
            stalled.CancelAfter(Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Lists the chunks, each with the number of bytes after it. A chunk is valid until the next one is requested.</summary>
    /// <remarks>The snapshot's bytes are generated as they are read, so the next buffer is filled while the previous one is sent.</remarks>
    private static async IAsyncEnumerable<(ReadOnlyMemory<byte> Chunk, long RemainingBytes)> ReadChunksAsync(SnapshotExport export)
    {
        var filling = new byte[BufferBytes];
        var sending = new byte[BufferBytes];
        var reading = export.ReadAsync(0, filling);
        try
        {
            for (long offset = 0; offset < export.SizeBytes;)
            {
                var rest = filling.AsMemory(0, await reading);
                (filling, sending) = (sending, filling);
                if (offset + rest.Length < export.SizeBytes) reading = export.ReadAsync(offset + rest.Length, filling);
                while (!rest.IsEmpty)
                {
                    var chunk = rest[..Math.Min(ChunkBytes, rest.Length)];
                    rest = rest[chunk.Length..];
                    offset += chunk.Length;
                    yield return (chunk, export.SizeBytes - offset);
                }
            }
        }
        finally
        {
            // The export must not be disposed during a read.
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
