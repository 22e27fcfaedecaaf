using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Finds the leader among the endpoints, in the background. A follower must forward each write and ask for each read, so the leader
/// answers sooner and with less work.
/// </summary>
internal sealed class LeaderSearch(Session session)
{
    /// <summary>While a client is in use, it asks this often. Between searches, it needs no knowledge of the leader to work.</summary>
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_periodWithoutLeader = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    private Endpoint? _leader;
    private long _searchedAt;
    private int _fruitlessSearches;
    private bool _isSearching;

    /// <summary>The endpoint that was the leader when it was last asked, unless a call to it has failed since.</summary>
    public Endpoint? Leader => Volatile.Read(ref _leader) is { IsRetired: false } leader ? leader : null;

    /// <summary>Called after an endpoint has answered a request that needs the leader.</summary>
    public void OnAnswered(Endpoint endpoint)
    {
        // The leader may be out of this client's reach, so only the first searches follow quickly.
        var period = Leader is null && _fruitlessSearches < 3 ? s_periodWithoutLeader : s_period;
        var searchedAt = Volatile.Read(ref _searchedAt);
        if (searchedAt != 0 && Scheduler.Time.GetElapsedTime(searchedAt) < period) return;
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
        foreach (var endpoint in session.Endpoints.OrderBy(endpoint => endpoint == first ? -1 : endpoint.FailedAt))
        {
            if (!await IsLeaderAsync(endpoint).AnyContext()) continue;
            found = endpoint;
            break;
        }

        _fruitlessSearches = found is null ? _fruitlessSearches + 1 : 0;
        Volatile.Write(ref _leader, found);
        Volatile.Write(ref _searchedAt, Scheduler.Time.GetTimestamp());
        Volatile.Write(ref _isSearching, false);
    }
}
