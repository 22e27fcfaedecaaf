using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Wraps the request stream of a gRPC call, so that a stream reset by the client surfaces as the CANCELLED status instead of an internal
/// error. The call's token cannot be used for this, because Kestrel fails the read before it cancels the token.
/// </summary>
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
