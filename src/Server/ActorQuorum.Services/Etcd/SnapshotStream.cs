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

    /// <summary>
    /// A client that accepts no data for this long is disconnected, because its snapshot occupies disk space on the node. Kestrel's
    /// MinResponseDataRate does not catch a client that lets its HTTP/2 flow-control window drop to zero.
    /// </summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    /// <summary>Sends a snapshot and disposes it. Only one chunk is in memory at a time, however slow the client is.</summary>
    /// <exception cref="QuorumException">The node aborted the export to reclaim its disk space.</exception>
    /// <exception cref="StalledClientException">The client stopped reading.</exception>
    public static async Task SendAsync(
        SnapshotExport export, ResponseHeader header, IAsyncStreamWriter<SnapshotResponse> client, TimeProvider time,
        CancellationToken cancellationToken)
    {
        using var ownedExport = export;
        using var stalled = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, export.Aborted, stalled.Token);
        var chunk = new byte[ChunkBytes];
        for (long offset = 0; offset < export.SizeBytes;)
        {
            var read = await export.ReadAsync(offset, chunk);
            offset += read;
            var response = new SnapshotResponse
            {
                Header = header,
                RemainingBytes = (ulong)(export.SizeBytes - offset),
                Blob = UnsafeByteOperations.UnsafeWrap(chunk.AsMemory(0, read)),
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
}
