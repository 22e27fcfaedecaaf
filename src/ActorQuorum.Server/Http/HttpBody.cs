using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Reads the complete body of a request. The Content-Length is checked before memory is allocated. If that header is missing, the
/// buffer grows as data arrives.
/// </summary>
internal sealed class HttpBody(int limitBytes, MemoryBudget budget, TimeProvider time) : IDisposable
{
    private const int SmallBytes = 4 << 10;

    private byte[] _bytes = [];
    private int _takenBytes;
    private int _filledBytes;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, _filledBytes);

    public async ValueTask<Status> ReadAsync(PipeReader reader, long? declaredBytes, CancellationToken cancellationToken)
    {
        if (EnsureCapacity(declaredBytes ?? 0) is { StatusCode: not StatusCode.OK } error)
        {
            return error;
        }

        // A small body needs no timeout, because it holds too little memory to starve other requests.
        using var timeout = declaredBytes <= SmallBytes ? null : new RequestBodyTimeout(time, cancellationToken);
        try
        {
            return await ReadAsync(reader, timeout, cancellationToken);
        }
        catch (OperationCanceledException) when (timeout is { HasExpired: true })
        {
            return RequestBodyTimeout.Refusal;
        }
    }

    public void Dispose()
    {
        budget.Return(_takenBytes);
        _takenBytes = 0;
    }

    private async ValueTask<Status> ReadAsync(PipeReader reader, RequestBodyTimeout? timeout, CancellationToken cancellationToken)
    {
        while (true)
        {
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
        if (!budget.TryTake(size - _takenBytes))
        {
            return ErrorTable.TooManyRequests;
        }

        _takenBytes = size;
        Array.Resize(ref _bytes, size);
        return Status.DefaultSuccess;
    }
}
