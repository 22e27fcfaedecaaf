using System.Buffers;
using System.IO.Pipelines;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Writes the responses of a <see cref="WatchStream"/> to the response body, as gRPC or JSON. It writes in pieces of
/// <see cref="PieceBytes"/> and flushes between them, so that only about two pieces are buffered for a slow client.
/// </summary>
/// <remarks><paramref name="responses"/> must write to <paramref name="body"/> without flushing, which this class does itself.</remarks>
internal sealed class WatchOutput(
    IServerStreamWriter<EncodedWatchResponse> responses, PipeWriter body, TimeProvider time, CancellationToken cancellationToken)
{
    private JsonTranscoder? _json;
    private int _unflushedBytes;
    private bool _hasLargePieces;

    /// <summary>Set if the stream uses the JSON gateway.</summary>
    public JsonStream? Gateway { get; init; }

    /// <summary>The stream's memory reservation, which can be reclaimed if the client stalls.</summary>
    public MemoryReservation? Memory { get; init; }

    /// <summary>The call, used to find out whether the client is fast enough for larger pieces.</summary>
    public ClientCall? Call { get; init; }

    public int PieceBytes { get; init; } = SlowClientGuard.PieceBytes;

    public bool IsFull => _unflushedBytes >= PieceBytes;

    private static ReadOnlySpan<byte> JsonStart => "{\"result\":"u8;

    private static ReadOnlySpan<byte> JsonEnd => "}\n"u8;

    /// <summary>Writes a small response. Several are flushed together.</summary>
    public async ValueTask SendAsync(EncodedWatchResponse response)
    {
        await WriteAsync(response);
        if (IsFull) await FlushAsync();
    }

    /// <summary>
    /// Writes a response whose events are already encoded in this stream's format, protobuf or JSON, so that only <paramref name="head"/>
    /// needs converting.
    /// </summary>
    public async ValueTask SendAsync(EncodedWatchResponse head, EncodedEvents events)
    {
        head = head with { TrailingEventBytes = events.SizeBytes };
        if (Gateway is not null)
            head = head with { JsonBytes = new JsonTranscoder(WatchResponse.Descriptor).Measure(head.EncodeHead()) + events.Bytes.Length };
        await WriteAsync(head);
        _json = null;
        foreach (var segment in events.Bytes.Segments)
        {
            for (var offset = 0; offset < segment.Count;)
            {
                var isFast = segment.Count >= PieceBytes && Call?.IsFast == true;

                // Flush after each piece, or only after many pieces if the client is fast.
                if (_unflushedBytes >= (isFast ? SlowClientGuard.FastPieces - 1 : 1) * PieceBytes) await FlushAsync();
                offset = WritePiece(segment, offset, isFast);
            }
        }

        if (Gateway is not null) EndJson();
        if (IsFull) await FlushAsync();
    }

    /// <summary>
    /// Begins a response. Write its <see cref="EncodedWatchResponse.TrailingEventBytes"/> next, and then call <see cref="End"/>.
    /// </summary>
    public Task WriteAsync(EncodedWatchResponse response)
    {
        if (Gateway is null || response.TrailingEventBytes == 0)
        {
            _unflushedBytes += response.SizeBytes - response.TrailingEventBytes;
            return responses.WriteAsync(response);
        }

        Gateway.RecordSent(response.SizeBytes);
        _json = new(WatchResponse.Descriptor);
        Gateway.Chunks?.Begin(JsonStart.Length + response.JsonBytes + JsonEnd.Length);
        body.Write(JsonStart);
        Write(response.EncodeHead());
        return Task.CompletedTask;
    }

    public void Write(ReadOnlySpan<byte> fields)
    {
        for (var offset = 0; offset < fields.Length;) offset = WritePiece(fields, offset);
    }

    /// <summary>Writes a piece of an event, and returns the offset of the next one.</summary>
    public int WritePiece(ReadOnlySpan<byte> fields, int offset, bool isFast = false)
    {
        if (_json is not null)
        {
            _unflushedBytes += _json.Write(fields, ref offset, body, PieceBytes);
            return offset;
        }

        var piece = fields.Slice(offset, Math.Min(PieceBytes, fields.Length - offset));
        if (isFast) SlowClientGuard.WriteLarge(body, piece);
        else body.Write(piece);
        _hasLargePieces |= isFast;
        _unflushedBytes += piece.Length;
        return offset + piece.Length;
    }

    public void End()
    {
        if (_json is null) return;
        _json.End(body);
        EndJson();
    }

    /// <summary>Waits until the client has read nearly everything.</summary>
    /// <exception cref="StalledClientException">The client does not read its events.</exception>
    public async ValueTask FlushAsync()
    {
        if (_unflushedBytes == 0) return;

        // A size extends the timeout of the flush, which is needed only if many pieces were written at once.
        var sizeBytes = _hasLargePieces ? _unflushedBytes : 0;
        _unflushedBytes = 0;
        _hasLargePieces = false;
        var flushed = await SlowClientGuard.WaitAsync(body.FlushAsync(cancellationToken), Memory, time, sizeBytes);
        if (flushed.IsCompleted) cancellationToken.ThrowIfCancellationRequested();
    }

    private void EndJson()
    {
        body.Write(JsonEnd);
        Gateway!.Chunks?.End();
        _json = null;

        // Make sure that the next flush is not skipped.
        _unflushedBytes++;
    }
}
