using System.Text;
using System.Text.Json.Nodes;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace ActorQuorum.Server.Gateway;

/// <summary>
/// Writes the responses of a streaming JSON gateway call as etcd does: one <c>{"result":…}</c> line per message, and <c>{"error":…}</c>
/// for an error. An error has both the <c>code</c> of etcd 3.6 and the fields of etcd 3.5, because some clients read only those.
/// </summary>
internal sealed class GatewayResponseWriter(HttpResponse response, SlowClientGuard clients, MemoryBudget budget, MethodMetrics metrics)
    : IServerStreamWriter<IMessage>
{
    private const int MaxUnchargedLineBytes = 4 << 10;

    public WriteOptions? WriteOptions { get; set; }

    /// <summary>Frames each line as one HTTP chunk, or null if the response does not need that.</summary>
    public ResponseChunks? Chunks { get; } = ResponseChunks.For(response.HttpContext);

    public async Task WriteAsync(IMessage message)
    {
        metrics.RecordSent(message.CalculateSize());
        var line = new MemoryStream();
        line.Write("{\"result\":"u8);
        GatewayJson.Write(message, line);
        line.Write("}\n"u8);

        // Do not charge small lines or backup chunks to the memory budget. Only a few backups can run at once, and a backup must not fail
        // because other clients have used up the memory.
        var isCharged = line.Capacity > MaxUnchargedLineBytes && message is not SnapshotResponse;
        if (isCharged && !budget.TryReserveRequest(line.Capacity)) throw ErrorTable.TooManyRequests.ToException();
        using var memory = isCharged ? new MemoryReservation(budget, line.Capacity) : null;
        await WriteAsync(line.GetBuffer().AsMemory(0, (int)line.Length), memory);
    }

    /// <summary>Ends the stream with an error line. Also sets the HTTP status if nothing has been sent yet.</summary>
    public async Task WriteErrorAsync(Status error, string? reason)
    {
        var httpStatus = HttpReply.ToHttpStatus(error.StatusCode);
        if (!response.HasStarted)
        {
            response.StatusCode = httpStatus;
        }

        var fields = new JsonObject
        {
            ["code"] = (int)error.StatusCode,
            ["grpc_code"] = (int)error.StatusCode,
            ["http_code"] = httpStatus,
            ["message"] = error.Detail,
            ["http_status"] = ReasonPhrases.GetReasonPhrase(httpStatus),
        };
        if (reason is not null) fields["reason"] = reason;
        await WriteAsync(Encoding.UTF8.GetBytes(new JsonObject { ["error"] = fields }.ToJsonString(HttpReply.JsonOptions) + "\n"));
    }

    public async Task CompleteAsync()
    {
        // If the terminating chunk needs a flush, request one with an empty write.
        if (Chunks?.Complete() == true && !response.HttpContext.RequestAborted.IsCancellationRequested)
            await clients.WriteAsync(HttpCall.Of(response.HttpContext), rest: default);
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> line, MemoryReservation? memory = null)
    {
        if (!response.HasStarted)
        {
            response.ContentType = HttpReply.Json;
        }

        Chunks?.Begin(line.Length);

        // Stop if the client has disconnected, or if there is no chunk to close. Otherwise close the chunk and flush it.
        if (!await clients.WriteAsync(HttpCall.Of(response.HttpContext), line, memory) || Chunks is null) return;
        Chunks.End();
        await clients.WriteAsync(HttpCall.Of(response.HttpContext), rest: default);
    }
}
