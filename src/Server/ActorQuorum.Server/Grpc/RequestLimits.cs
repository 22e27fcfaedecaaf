using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Buffers;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Http;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Admission control for the message of a unary gRPC call. It reads the length from the frame header, checks the size limit and reserves
/// the memory before the message is received. gRPC buffers a message until it is complete, so many connections could otherwise exhaust the
/// heap.
/// </summary>
internal sealed class RequestLimits(int messageLimitBytes, MemoryBudget budget, TimeProvider time)
{
    // A one-byte compression flag and a four-byte length.
    public const int FrameHeaderBytes = 5;

    // The same error message as in Grpc.AspNetCore.
    public static Status TrailingData => new(StatusCode.Internal, "Additional data after the message received.");

    /// <summary>
    /// Reserves memory for the call and its message, and waits for the message without consuming it. The caller must return the
    /// memory to the budget.
    /// </summary>
    /// <returns>The number of bytes reserved, and an error status if the call is rejected.</returns>
    public async ValueTask<(int TakenBytes, Status Refusal)> AdmitAsync(
        PipeReader body, HttpContext? call, CancellationToken cancellationToken)
    {
        var isExamined = false;
        while (true)
        {
            var read = await body.ReadAsync(cancellationToken);
            var bytes = read.Buffer;
            if (bytes.Length >= FrameHeaderBytes)
            {
                var result = Admit(bytes.Slice(0, FrameHeaderBytes), IsGzip(call));
                var isSmall = result.TakenBytes <= MemoryBudget.CallBytes + MemoryBudget.SmallBytes;
                var isComplete = bytes.Length >= FrameBytes(result.TakenBytes);

                // Leave the bytes unconsumed. If an earlier iteration has marked some as examined, mark them all. The next read may then
                // wait until the body ends, which is harmless, because gRPC waits for the end of a unary request anyway.
                body.AdvanceTo(bytes.Start, isExamined ? bytes.End : bytes.Start);

                // A large message has its own reservation, so exempt its buffers from the connection's memory limit, or they would be
                // counted twice.
                if (!isSmall && call is not null && ConnectionMemory.Exempt(call, result.TakenBytes) is { } exemption)
                    call.Response.RegisterForDispose(exemption);

                // There is nothing to wait for if the body has ended, the call is rejected, or a small message has fully arrived.
                return read.IsCompleted || result.Refusal.StatusCode != StatusCode.OK || (isSmall && isComplete)
                    ? result
                    : await ReceiveAsync(body, result.TakenBytes, cancellationToken);
            }

            isExamined = true;
            body.AdvanceTo(bytes.Start, bytes.End);
            if (read.IsCompleted)
            {
                return (0, new Status(StatusCode.Internal, "Incomplete message."));
            }
        }
    }

    /// <summary>
    /// Like <see cref="AdmitAsync"/>, but reserves the additional memory that an admitted gzip message needs when it is decompressed.
    /// </summary>
    public async ValueTask<(int TakenBytes, Status Refusal)> AdmitDecompressedAsync(PipeReader body, CancellationToken cancellationToken)
    {
        var read = await body.ReadAsync(cancellationToken);
        var bytes = read.Buffer;
        try
        {
            // A gzip call can still send a message whose compression flag is clear.
            if (bytes.FirstSpan[0] == 0) return (0, Status.DefaultSuccess);
            var sizeBytes = new LimitedGzip(messageLimitBytes).Measure(bytes.Slice(FrameHeaderBytes));
            return budget.TryReserveRequest(sizeBytes)
                ? (sizeBytes, Status.DefaultSuccess)
                : (0, RequestMemory.GetRejection(sizeBytes, budget));
        }
        catch (RpcException rejection)
        {
            return (0, rejection.Status);
        }
        finally
        {
            body.AdvanceTo(bytes.Start, read.IsCompleted ? bytes.End : bytes.Start);
        }
    }

    public static bool IsGzip(HttpContext? call) => call is not null && call.Request.Headers.GrpcEncoding == LimitedGzip.Name;

    /// <summary>
    /// Returns the size of the gRPC frame for a reservation, which consists of the message length plus a fixed overhead per call.
    /// </summary>
    private static int FrameBytes(int reservedBytes) => FrameHeaderBytes + reservedBytes - MemoryBudget.CallBytes;

    /// <summary>Waits for the end of the body. Slow clients time out, so that they cannot hold memory that other calls need.</summary>
    private async ValueTask<(int TakenBytes, Status Refusal)> ReceiveAsync(
        PipeReader body, int reservedBytes, CancellationToken cancellationToken)
    {
        var (memory, isAdmitted) = (new MemoryReservation(budget, reservedBytes), false);
        try
        {
            var status = await ReadToEndAsync(body, memory, FrameBytes(reservedBytes), cancellationToken);

            // An empty reservation means that the budget has reclaimed the memory for other calls, because this client was too slow.
            if (memory.SizeBytes == 0) status = RequestBodyTimeout.Reclaimed;
            isAdmitted = status.StatusCode == StatusCode.OK;
            return (isAdmitted ? reservedBytes : 0, status);
        }
        finally
        {
            if (!isAdmitted) memory.Dispose();
        }
    }

    private async ValueTask<Status> ReadToEndAsync(
        PipeReader body, MemoryReservation memory, int frameBytes, CancellationToken cancellationToken)
    {
        using var timeout = new RequestBodyTimeout(time, cancellationToken);
        if (frameBytes > MemoryBudget.SmallBytes) timeout.AllowReclaim(memory);
        try
        {
            while (true)
            {
                var read = await body.ReadAsync(timeout.Token);
                var sizeBytes = read.Buffer.Length;
                body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                if (sizeBytes > frameBytes) return TrailingData;
                if (read.IsCompleted) return Status.DefaultSuccess;
                timeout.ReportProgress(sizeBytes);
            }
        }
        catch (OperationCanceledException) when (timeout.HasExpired)
        {
            return RequestBodyTimeout.Rejection;
        }
    }

    private (int TakenBytes, Status Refusal) Admit(ReadOnlySequence<byte> frameHeader, bool isGzip)
    {
        Span<byte> header = stackalloc byte[FrameHeaderBytes];
        frameHeader.CopyTo(header);

        // The first byte is the compression flag. It must be 0, or 1 if the call uses gzip.
        if (header[0] > (isGzip ? 1 : 0))
        {
            return (0, header[0] == 1
                ? new Status(StatusCode.Unimplemented, "grpc: this compression is not supported; use gzip or none")
                : new Status(StatusCode.Internal, $"grpc: received unexpected payload format {header[0]}"));
        }

        var length = BinaryPrimitives.ReadUInt32BigEndian(header[1..]);
        if (length > messageLimitBytes)
            return (0, new Status(
                StatusCode.ResourceExhausted, $"grpc: received message larger than max ({length} vs. {messageLimitBytes})"));
        var sizeBytes = (int)length + MemoryBudget.CallBytes;
        return budget.TryReserveRequest(sizeBytes)
            ? (sizeBytes, Status.DefaultSuccess)
            : (0, RequestMemory.GetRejection(sizeBytes, budget));
    }
}
