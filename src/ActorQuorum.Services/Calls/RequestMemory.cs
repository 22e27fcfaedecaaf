using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>Charges requests to the memory budget.</summary>
internal static class RequestMemory
{
    /// <summary>Returns why there was no memory for a request. The error is final if the request can never fit.</summary>
    public static Status GetRefusal(long sizeBytes, MemoryBudget budget) =>
        sizeBytes <= Math.Max(budget.MaxRequestBytes, MemoryBudget.SmallBytes) ? ErrorTable.TooManyRequests : new(
            StatusCode.InvalidArgument,
            $"actorquorum: the request needs {sizeBytes} bytes, but this member has memory for {budget.MaxRequestBytes}; "
            + "send less at a time, or raise limits.client-memory and the memory of the process");

    /// <summary>Reserves the memory for parsing or checking a request. Returns null if it is too little to count.</summary>
    /// <exception cref="RpcException">There is not enough memory.</exception>
    public static MemoryReservation? ReserveWork(long sizeBytes, MemoryBudget budget)
    {
        if (sizeBytes <= MemoryBudget.SmallBytes) return null;
        return budget.TryTakeRequest(sizeBytes) ? new(budget, sizeBytes) : throw GetRefusal(sizeBytes, budget).ToException();
    }
}
