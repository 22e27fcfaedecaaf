using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Http;

/// <summary>When a client resets its stream, Kestrel fails the read first, and cancels the call's token a moment later.</summary>
internal sealed class CancellableRequests<T>(IAsyncStreamReader<T> requests) : IAsyncStreamReader<T>
{
    public T Current => requests.Current;

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        try
        {
            return await requests.MoveNext(cancellationToken);
        }
        catch (Exception error) when (error is ConnectionAbortedException or (IOException and not InvalidProtocolBufferException))
        {
            throw ErrorTable.Cancelled.ToException(error);
        }
    }
}
