using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>Helpers with which the gRPC and JSON paths charge incoming requests to the client memory budget.</summary>
internal static class RequestMemory
{
    /// <summary>
    /// Returns the error for a request whose memory could not be reserved: retryable if the budget is only busy, and final if the request
    /// can never fit.
    /// </summary>
    public static Status GetRejection(long sizeBytes, MemoryBudget budget) =>
        sizeBytes <= Math.Max(budget.MaxRequestBytes, MemoryBudget.SmallBytes) ? ErrorTable.TooManyRequests : new(
            StatusCode.InvalidArgument,
            $"actorquorum: the request needs {sizeBytes} bytes, but this member has memory for {budget.MaxRequestBytes}; "
            + "send less at a time, or raise limits.client-memory and the memory of the process");

    /// <summary>Reserves temporary memory for parsing or validating a request. Returns null if the amount is too small to track.</summary>
    /// <exception cref="RpcException">There is not enough memory.</exception>
    public static MemoryReservation? ReserveWork(long sizeBytes, MemoryBudget budget)
    {
        if (sizeBytes <= MemoryBudget.SmallBytes) return null;
        return budget.TryReserveRequest(sizeBytes) ? new(budget, sizeBytes) : throw GetRejection(sizeBytes, budget).ToException();
    }
}
