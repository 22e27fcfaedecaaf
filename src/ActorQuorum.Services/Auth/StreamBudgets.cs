using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// The shares of the memory budget for streams. Streams can stay open forever, so they must leave room for other calls. Anyone can
/// open a stream, so anonymous clients get a smaller share than authenticated users.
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

    /// <summary>Memory that makes a stream faster, but that it can do without.</summary>
    public MemoryBudget Spare { get; }

    /// <summary>Reserves the memory for a new stream, and gives it to the call. Returns null if there is none.</summary>
    public MemoryReservation? TryOpen(ClientCall call)
    {
        var budget = _access.NeedsLogin(call) ? _anonymous : _all;
        if (!budget.TryTake(MemoryBudget.StreamBytes)) return null;
        return call.Memory = new(budget, MemoryBudget.StreamBytes);
    }
}
