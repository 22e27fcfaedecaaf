using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Requests;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>Charges large responses to the memory budget until the client has read them.</summary>
internal sealed class AnswerMemory(MemoryBudget budget)
{
    // A JSON response is charged four times its size, because it is held both as a message and as text in a doubling buffer.
    private const int JsonCopies = 4;
    private const int JsonLimitBytes = 64 << 20;

    /// <summary>
    /// Reserves memory for a response until the call completes. A <see cref="LongAnswer"/> keeps the call open until the client has
    /// read the response.
    /// </summary>
    /// <exception cref="RpcException">The answer is too large for JSON, or there is not enough memory.</exception>
    public void Reserve(int sizeBytes, ServerCallContext context, Refusal refusal)
    {
        if (Take(sizeBytes, context, refusal) is not { } reservation) return;
        var http = context.GetHttpContext();
        http.Response.RegisterForDispose(reservation);
        http.Features.Set(new LongAnswer(default));
    }

    /// <summary>Reserves memory for a response until the result is disposed. Returns null for a small response.</summary>
    /// <exception cref="RpcException">The answer is too large for JSON, or there is not enough memory.</exception>
    public IDisposable? Take(int sizeBytes, ServerCallContext context, Refusal refusal)
    {
        if (sizeBytes <= MemoryBudget.SmallBytes) return null;
        var isJson = context is GatewayCallContext;
        if (isJson && sizeBytes > JsonLimitBytes)
            throw new Status(
                StatusCode.ResourceExhausted,
                $"actorquorum: the answer of {sizeBytes} bytes exceeds the JSON limit of {JsonLimitBytes} bytes; set a limit, or use gRPC")
                .ToException();
        var reservation = new Reservation(budget, isJson ? (long)sizeBytes * JsonCopies : sizeBytes);
        return budget.TryTake(reservation.SizeBytes) ? reservation : throw refusal.ToException();
    }

    private sealed class Reservation(MemoryBudget budget, long sizeBytes) : IDisposable
    {
        public long SizeBytes => sizeBytes;

        public void Dispose() => budget.Return(sizeBytes);
    }
}
