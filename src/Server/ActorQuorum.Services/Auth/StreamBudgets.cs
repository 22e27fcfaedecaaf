using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Caps the part of the client memory budget that gRPC streams may use, because streams can stay open indefinitely and would otherwise
/// crowd out unary calls. Anyone can open a stream, so unauthenticated clients get a smaller share.
/// </summary>
internal sealed class StreamBudgets
{
    private readonly CallAccess _access;
    private readonly MemoryBudget _all;
    private readonly MemoryBudget _anonymous;

    public StreamBudgets(MemoryBudget budget, CallAccess access)
    {
        _access = access;
        _all = budget.CreateShare(divisor: 2);
        _anonymous = _all.CreateShare(divisor: 4);
        Watches = _all.CreateShare(divisor: 2);
        Spare = budget.CreateShare(divisor: 8);
    }

    /// <summary>The memory for the watches on all streams, without their events.</summary>
    public MemoryBudget Watches { get; }

    /// <summary>Memory for optional buffering, which makes a stream faster but is not needed for it to work.</summary>
    public MemoryBudget Spare { get; }

    /// <summary>Reserves the fixed memory of a new stream and attaches it to the call. Returns null if the share is exhausted.</summary>
    public MemoryReservation? TryOpen(ClientCall call)
    {
        var budget = _access.NeedsLogin(call) ? _anonymous : _all;
        if (!budget.TryReserve(MemoryBudget.StreamBytes)) return null;
        return call.Memory = new(budget, MemoryBudget.StreamBytes);
    }
}
