using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Buffers the body of a unary JSON gateway request, and charges it to the memory budget. The Content-Length is checked before memory is
/// allocated, and without that header the buffer grows as data arrives.
/// </summary>
internal sealed class HttpBody(int limitBytes, MemoryBudget budget, TimeProvider time) : IDisposable
{
    private const int SmallBytes = 4 << 10;
    private const long ObjectBytes = 96;

    private byte[] _bytes = [];
    private MemoryReservation? _textReservation;
    private MemoryReservation? _objectsReservation;
    private int _filledBytes;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, _filledBytes);

    public async ValueTask<Status> ReadAsync(PipeReader reader, long? declaredBytes, CancellationToken cancellationToken)
    {
        if (EnsureCapacity(declaredBytes ?? 0) is { StatusCode: not StatusCode.OK } error)
        {
            return error;
        }

        Status status;

        // A small body needs no timeout, because it holds too little memory to starve other requests.
        using (var timeout = declaredBytes <= SmallBytes ? null : new RequestBodyTimeout(time, cancellationToken))
        {
            try
            {
                status = await ReadAsync(reader, timeout, cancellationToken);
            }
            catch (OperationCanceledException) when (timeout is { HasExpired: true })
            {
                status = RequestBodyTimeout.Rejection;
            }
        }

        // An empty reservation means that the budget has reclaimed the memory, because the client was too slow.
        return _textReservation is { SizeBytes: 0 } ? RequestBodyTimeout.Reclaimed : status;
    }

    /// <summary>
    /// Reserves memory for the objects that parsing will create, because a JSON object such as <c>{}</c> is far smaller than its parsed
    /// form.
    /// </summary>
    public Status ReserveObjects()
    {
        var sizeBytes = Bytes.Count((byte)'{') * ObjectBytes;
        if (sizeBytes <= SmallBytes) return Status.DefaultSuccess;
        if (!budget.TryReserveRequest(sizeBytes))
            return RequestMemory.GetRejection(_bytes.Length + sizeBytes + MemoryBudget.CallBytes, budget);
        _objectsReservation = new(budget, sizeBytes);
        return Status.DefaultSuccess;
    }

    /// <summary>Releases the text. The reservation remains, for the parsed message.</summary>
    public void Clear() => (_bytes, _filledBytes) = ([], 0);

    public void Dispose()
    {
        _textReservation?.Dispose();
        _objectsReservation?.Dispose();
    }

    private async ValueTask<Status> ReadAsync(PipeReader reader, RequestBodyTimeout? timeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            timeout?.AllowReclaim(_textReservation);
            var result = await reader.ReadAsync(timeout?.Token ?? cancellationToken);
            var chunk = result.Buffer;
            var status = EnsureCapacity(_filledBytes + chunk.Length);
            if (status.StatusCode == StatusCode.OK)
            {
                chunk.CopyTo(_bytes.AsSpan(_filledBytes));
                _filledBytes += (int)chunk.Length;
            }

            reader.AdvanceTo(chunk.End);
            if (status.StatusCode != StatusCode.OK || result.IsCompleted)
            {
                return status;
            }

            timeout?.ReportProgress(_filledBytes);
        }
    }

    private Status EnsureCapacity(long requiredBytes)
    {
        if (requiredBytes <= _bytes.Length)
        {
            return Status.DefaultSuccess;
        }

        if (requiredBytes > limitBytes)
        {
            return new Status(
                StatusCode.ResourceExhausted, $"actorquorum: the JSON exceeds {limitBytes} bytes; send less data, or use gRPC");
        }

        var size = (int)Math.Min(limitBytes, Math.Max(requiredBytes, Math.Max(SmallBytes, 2L * _filledBytes)));
        if (!budget.TryReserveRequest(size))
        {
            return RequestMemory.GetRejection(requiredBytes + MemoryBudget.CallBytes, budget);
        }

        Array.Resize(ref _bytes, size);
        _textReservation?.Dispose();
        _textReservation = new(budget, size);
        return Status.DefaultSuccess;
    }
}
