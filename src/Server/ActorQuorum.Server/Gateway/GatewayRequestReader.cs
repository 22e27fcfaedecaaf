using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Reads the requests of a streaming JSON gateway call, such as a watch, from the HTTP body. It parses each JSON document as soon as it is
/// complete, and charges the buffered bytes to the memory budget.
/// </summary>
internal sealed class GatewayRequestReader(PipeReader body, MessageDescriptor type, int limitBytes, MemoryBudget budget)
    : IAsyncStreamReader<IMessage>, IDisposable
{
    private static readonly JsonReaderState s_start = new(new JsonReaderOptions { AllowMultipleValues = true });

    // The reader state is saved, so that an incomplete document is not parsed from the start again.
    private JsonReaderState _state = s_start;
    private long _scannedBytes;
    private long _reservedBytes;

    public IMessage Current { get; private set; } = null!;

    public MethodMetrics? Metrics { get; init; }

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await body.ReadAsync(cancellationToken);
            SequencePosition? documentEnd = null;
            try
            {
                documentEnd = TryParse(read);
            }
            finally
            {
                // End the read after a rejection too, because Kestrel then discards the rest of the body, and logs an error if it cannot.
                body.AdvanceTo(documentEnd ?? read.Buffer.Start, documentEnd ?? read.Buffer.End);
            }

            if (documentEnd is not null) return true;
            if (read.IsCompleted) return false;
        }
    }

    /// <summary>Returns the reserved memory to the budget. Also called after each document.</summary>
    public void Dispose()
    {
        budget.Return(_reservedBytes);
        _reservedBytes = 0;
    }

    /// <summary>Parses the first document into <see cref="Current"/> and returns its end, or null if it is not complete.</summary>
    private SequencePosition? TryParse(ReadResult read)
    {
        var length = FindDocumentLength(read.Buffer, read.IsCompleted);
        if ((length > 0 ? length : read.Buffer.Length) > limitBytes)
            throw ErrorTable.Failure(StatusCode.ResourceExhausted, $"the JSON exceeds {limitBytes} bytes; send less data, or use gRPC");

        if (read.Buffer.Length > _reservedBytes)
        {
            if (!budget.TryReserve(read.Buffer.Length - _reservedBytes)) throw ErrorTable.TooManyRequests.ToException();
            _reservedBytes = read.Buffer.Length;
        }

        if (length == 0) return null;
        var document = read.Buffer.Slice(0, length);
        Current = GatewayJson.Read(document.ToArray(), type, budget);
        Metrics?.RecordReceived(Current.CalculateSize());
        Dispose();
        return document.End;
    }

    /// <summary>Returns the length of the first document; zero if it is not complete.</summary>
    private long FindDocumentLength(ReadOnlySequence<byte> bytes, bool isCompleted)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes.Slice(_scannedBytes), isCompleted, _state);
            while (reader.Read())
            {
                if (reader.CurrentDepth == 0 && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
                {
                    var length = _scannedBytes + reader.BytesConsumed;
                    (_state, _scannedBytes) = (s_start, 0);
                    return length;
                }
            }

            _state = reader.CurrentState;
            _scannedBytes += reader.BytesConsumed;
            return 0;
        }
        catch (Exception e) when (e is JsonException or IndexOutOfRangeException)
        {
            // Utf8JsonReader throws IndexOutOfRangeException for a partial literal, such as "n" followed by an empty segment.
            throw new Status(StatusCode.InvalidArgument, e.Message).ToException();
        }
    }
}
