using ActorQuorum.Client.Calls;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>The source of a client's endpoints when they can change at run time.</summary>
/// <param name="Read">Returns the current settings, or null if they are invalid.</param>
/// <param name="Open">Creates the endpoint for a new address.</param>
internal sealed record EndpointSource(Func<QuorumClientOptions?> Read, Func<string, Endpoint> Open);

/// <summary>Owns the endpoints of a <see cref="Session"/>, and opens and retires them as the configured addresses change.</summary>
internal sealed class SessionEndpoints(
    IReadOnlyList<Endpoint> initialEndpoints, EndpointSource? source, ClusterProbe survey, HomeCluster home)
    : IDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile Endpoint[] _all = [.. initialEndpoints.Select(survey.Attach)];
    private long _readAt = Scheduler.Time.GetTimestamp();
    private bool _isDisposed;

    public IReadOnlyList<Endpoint> All => _all;

    /// <summary>
    /// Rereads the configured addresses, at most once a second. An invalid list is ignored, and calls in flight on a removed endpoint
    /// continue.
    /// </summary>
    public void Refresh()
    {
        var readAt = Volatile.Read(ref _readAt);
        if (source is null || Scheduler.Time.GetElapsedTime(readAt) < s_period) return;
        if (Interlocked.CompareExchange(ref _readAt, Scheduler.Time.GetTimestamp(), readAt) != readAt) return;
        var addresses = source.Read()?.Endpoints.SelectMany(EndpointAddress.Split).Select(EndpointAddress.Parse).Distinct().ToList();
        if (addresses is null or [] || addresses.Contains(null)) return;

        // If the cluster that the client is pinned to (its home) has not responded at any of the new addresses yet, OnConfigured returns
        // its former addresses, which are kept too.
        addresses.AddRange(home.OnConfigured([.. addresses.OfType<string>()]).Order(StringComparer.Ordinal));
        lock (_gate)
        {
            var old = _all;
            if (_isDisposed || addresses.SequenceEqual(old.Select(endpoint => endpoint.Address))) return;
            _all = [.. addresses.OfType<string>().Select(FindOrOpen)];
            foreach (var endpoint in old.Except(_all)) endpoint.Retire();
        }

        survey.OnEndpointsChanged();
    }

    public void Dispose()
    {
        lock (_gate) _isDisposed = true;
        foreach (var endpoint in _all) endpoint.Dispose();
    }

    private Endpoint FindOrOpen(string address) =>
        Array.Find(_all, endpoint => endpoint.Address == address) ?? survey.Attach(source!.Open(address));
}
