using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Finds the leader among a session's endpoints in the background, so that requests can go to it directly. This is only an optimization: a
/// follower also works, but must forward each write and confirm each linearizable read with the leader.
/// </summary>
internal sealed class LeaderSearch(Session session)
{
    /// <summary>How often a client that is in use searches again. Requests still work if the known leader is out of date.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_periodWithoutLeader = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    private Endpoint? _leader;
    private MonotonicTimestamp _searchedAt;
    private int _failedSearches;
    private bool _isSearching;

    /// <summary>The endpoint that was the leader at the last search, unless a call to it has failed since.</summary>
    public Endpoint? Leader => Volatile.Read(ref _leader) is { IsRetired: false } leader ? leader : null;

    /// <summary>Starts a search if one is due. It is called after an endpoint has responded to a request that needs the leader.</summary>
    public void OnResponse(Endpoint endpoint)
    {
        // This client may be unable to reach the leader, so only the first few unsuccessful searches are repeated quickly.
        var period = Leader is null && _failedSearches < 3 ? s_periodWithoutLeader : s_period;
        if (_searchedAt.IsWithin(period)) return;
        if (Interlocked.Exchange(ref _isSearching, true)) return;
        Scheduler.Detach(SearchAsync, endpoint);
    }

    public void OnFailed(Endpoint endpoint) => Interlocked.CompareExchange(ref _leader, null, endpoint);

    private static async Task<bool> IsLeaderAsync(Endpoint endpoint)
    {
        try
        {
            var status = await endpoint.ReadStatusAsync(s_timeout).AnyContext();
            return status.Leader != 0 && status.Leader == status.Header?.MemberId && !status.Errors.Any(EtcdErrors.IsStarting);
        }
        catch (Exception e) when (e is CallFailedException or ObjectDisposedException)
        {
            return false;
        }
    }

    private async Task SearchAsync(Endpoint first)
    {
        Endpoint? found = null;

        // Start with the endpoint that just responded, and end with the one that failed most recently.
        foreach (var endpoint in session.Endpoints.OrderBy(endpoint => endpoint == first ? -1 : endpoint.FailedAt))
        {
            if (!await IsLeaderAsync(endpoint).AnyContext()) continue;
            found = endpoint;
            break;
        }

        _failedSearches = found is null ? _failedSearches + 1 : 0;
        Volatile.Write(ref _leader, found);
        _searchedAt.SetToNow();
        Volatile.Write(ref _isSearching, false);
    }
}
