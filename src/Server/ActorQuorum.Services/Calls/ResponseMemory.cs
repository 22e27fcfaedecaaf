using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Operations;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Charges large responses to the client memory budget until the client has read them, so that slow readers cannot exhaust the heap. The
/// etcd services call it before they return a response.
/// </summary>
internal sealed class ResponseMemory(MemoryBudget budget, TimeProvider time)
{
    // A message is charged four times its size for JSON, because it is also held as text in a doubling buffer.
    private const int JsonCopies = 4;
    private const int JsonLimitBytes = 64 << 20;

    // A lower threshold for JSON, because the JSON of small keys is several times their encoded size.
    private const int SmallJsonBytes = 2 << 10;

    private const int MaxWaits = 4;

    public MemoryBudget Budget => budget;

    /// <summary>
    /// Reserves memory for an encoded response until the call completes. A large response is then sent in pieces, as a
    /// <see cref="ClientCall.LargeResponse"/>.
    /// </summary>
    /// <returns>
    /// How many bytes of the payload the marshaller must write: all of a small response, and zero of a large one. Null if there is not
    /// enough memory.
    /// </returns>
    public int? TryReserve(ReadOnlyMemory<byte> payload, ClientCall call)
    {
        if (payload.Length <= (call.IsJson ? SmallJsonBytes : MemoryBudget.SmallBytes)) return payload.Length;
        if (!budget.TryReserve(payload.Length)) return null;
        AttachToCall(new(budget, payload.Length), call, payload);
        return 0;
    }

    /// <summary>Returns the error for a query whose <see cref="TryReserve"/> has failed.</summary>
    public Rejection GetRejection(int sizeBytes) => Rejection.NoMemoryFor(sizeBytes, budget.MaxBytes);

    /// <summary>
    /// Waits briefly if slow clients hold large reservations, because the budget reclaims those once the clients count as stalled. Returns
    /// false if there are no such clients or the attempts are used up, so that a retry is pointless.
    /// </summary>
    public async Task<bool> WaitForStalledAsync(int attempt, CancellationToken cancellationToken)
    {
        if (attempt > MaxWaits || !budget.StalledClients.HasLarge(budget.Heap?.Clients ?? budget)) return false;
        await Task.Delay(StalledClientTracker.Grace / 2, time, cancellationToken);
        return true;
    }

    /// <summary>Reserves memory for a response message until the call completes, which is when the client has read it.</summary>
    /// <inheritdoc cref="ReserveUntilDisposed"/>
    public void Reserve(int sizeBytes, ServerCallContext context, Rejection rejection)
    {
        if (ReserveUntilDisposed(sizeBytes, context, rejection) is not { } reservation) return;
        var call = ClientCall.Of(context);
        AttachToCall(reservation, call, rest: default);
        if (call.ExemptBuffers(sizeBytes) is { } exemption) call.RegisterForDispose(exemption);
    }

    /// <summary>Reserves memory for a response message until the result is disposed. Returns null for a small response.</summary>
    /// <exception cref="RpcException">
    /// There is not enough memory. For a write, the error always says that the write took effect.
    /// </exception>
    public MemoryReservation? ReserveUntilDisposed(int sizeBytes, ServerCallContext context, Rejection rejection)
    {
        if (sizeBytes <= MemoryBudget.SmallBytes) return null;
        var maxBytes = budget.MaxBytes;
        var isJson = ClientCall.Of(context).IsJson;
        var maxJsonBytes = Math.Min(JsonLimitBytes, maxBytes / JsonCopies);
        var neededBytes = (long)sizeBytes * (isJson ? JsonCopies : 1);
        var canFit = sizeBytes <= (isJson ? maxJsonBytes : maxBytes);
        if (canFit && budget.TryReserve(neededBytes)) return new(budget, neededBytes);

        // Throw the caller's error if the memory is only busy. Also throw it if it is ResponseLost, which tells the client that its write
        // took effect. Otherwise report that the response can never fit, either at all or as JSON.
        if (canFit || rejection == Rejection.ResponseLost) throw rejection.ToException();
        throw sizeBytes > maxBytes
            ? Rejection.NoMemoryFor(sizeBytes, maxBytes).ToException()
            : ErrorTable.Invalid($"the response has {sizeBytes} bytes, but this member can convert only {maxJsonBytes} to JSON; use gRPC");
    }

    private static void AttachToCall(MemoryReservation reservation, ClientCall call, ReadOnlyMemory<byte> rest)
    {
        call.RegisterForDispose(reservation);
        call.Memory = reservation;
        call.LargeResponse = rest;
    }
}
