using ActorQuorum.Configuration;
using ActorQuorum.Locks;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Grpc.Core;

namespace ActorQuorum.Server.Locks;

/// <summary>
/// The parts of a node's memory and pending requests that all <c>Lock</c> and <c>Campaign</c> calls share. The rest stays free for the
/// <c>Unlock</c> calls and keep-alives that these calls are waiting for.
/// </summary>
internal sealed class LockWaiterLimits(MemoryBudget budget, LimitOptions limits)
{
    /// <summary>The memory of a waiter's position and watches.</summary>
    private const int WaiterBytes = 8 << 10;

    // Each call has also reserved as much for itself (MemoryBudget.CallBytes), so the waiters fill at most a third of the budget.
    private readonly MemoryBudget _memory = budget.CreateShare(divisor: 6);

    public RequestLimiter Requests { get; } = new(Math.Clamp(limits.PendingRequests / 4, 1, RequestLimiter.DefaultMaxRequests));

    /// <exception cref="RpcException">The node has too many waiters.</exception>
    public MemoryReservation ReserveMemory() =>
        _memory.TryReserve(WaiterBytes) ? new(_memory, WaiterBytes) : throw ErrorTable.TooManyRequests.ToException();
}
