using ActorQuorum.Platform;
using Microsoft.AspNetCore.Http;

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

    /// <summary>Reserves the memory for a new stream, and adds it to the call's features. Returns null if there is none.</summary>
    public MemoryReservation? TryOpen(HttpContext context)
    {
        var budget = _access.NeedsLogin(context) ? _anonymous : _all;
        if (!budget.TryTake(MemoryBudget.StreamBytes)) return null;
        var reservation = new MemoryReservation(budget, MemoryBudget.StreamBytes);
        context.Features.Set(reservation);
        return reservation;
    }
}
