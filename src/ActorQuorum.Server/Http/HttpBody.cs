using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Runtime;
using ActorQuorum.Server.Etcd;
using Grpc.Core;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Reads the complete body of a request. A declared length is checked before memory is allocated. Without one, the buffer grows as data
/// arrives.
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
        if (MakeRoom(declaredBytes ?? 0) is { StatusCode: not StatusCode.OK } refused)
        {
            return refused;
        }

        // A small body needs no timeout, because its memory counts as part of the call itself.
        using var sender = declaredBytes <= SmallBytes ? null : new SlowSender(time, cancellationToken);
        try
        {
            return await ReadAsync(reader, sender, cancellationToken);
        }
        catch (OperationCanceledException) when (sender is { IsTooSlow: true })
        {
            return SlowSender.Refusal;
        }
    }

    public void Dispose()
    {
        budget.Return(_takenBytes);
        _takenBytes = 0;
    }

    private async ValueTask<Status> ReadAsync(PipeReader reader, SlowSender? sender, CancellationToken cancellationToken)
    {
        while (true)
        {
            var result = await reader.ReadAsync(sender?.Token ?? cancellationToken);
            var piece = result.Buffer;
            var status = MakeRoom(_filledBytes + piece.Length);
            if (status.StatusCode == StatusCode.OK)
            {
                piece.CopyTo(_bytes.AsSpan(_filledBytes));
                _filledBytes += (int)piece.Length;
            }

            reader.AdvanceTo(piece.End);
            if (status.StatusCode != StatusCode.OK || result.IsCompleted)
            {
                return status;
            }

            sender?.Received(_filledBytes);
        }
    }

    private Status MakeRoom(long wantedBytes)
    {
        if (wantedBytes <= _bytes.Length)
        {
            return Status.DefaultSuccess;
        }

        if (wantedBytes > limitBytes)
        {
            return new Status(
                StatusCode.ResourceExhausted, $"actorquorum: the JSON exceeds {limitBytes} bytes; send less data, or use gRPC");
        }

        var size = (int)Math.Min(limitBytes, Math.Max(wantedBytes, Math.Max(SmallBytes, 2L * _filledBytes)));
        if (!budget.TryTake(size - _takenBytes))
        {
            return ErrorTable.TooManyRequests;
        }

        _takenBytes = size;
        Array.Resize(ref _bytes, size);
        return Status.DefaultSuccess;
    }
}
