using ActorQuorum.Platform;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// The shares of the memory budget for streams. Streams can stay open forever, so they must leave room for other calls. Anyone can
/// open a stream, so anonymous clients get a smaller share than authenticated users.
/// </summary>
internal sealed class StreamBudgets
{
    private const int ShareDivisor = 4;

    private readonly CallAccess _access;
    private readonly MemoryBudget _all;
    private readonly MemoryBudget _anonymous;

    public StreamBudgets(MemoryBudget budget, CallAccess access)
    {
        _access = access;
        _all = new(budget.LimitBytes / ShareDivisor, budget);
        _anonymous = new(_all.LimitBytes / ShareDivisor, _all);
    }

    public MemoryBudget Select(HttpContext context) => _access.NeedsLogin(context) ? _anonymous : _all;
}
