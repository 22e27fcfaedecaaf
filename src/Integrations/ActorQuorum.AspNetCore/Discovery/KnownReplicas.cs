using ActorQuorum.Copies;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The addresses of each service's replicas, derived from the <see cref="LocalCopy"/> of the registrations that
/// <see cref="QuorumEndpointProviderFactory"/> keeps. This class is thread-safe.
/// </summary>
/// <remarks>
/// After an outage or a restore, registrations can be missing although their replicas are alive. For a grace period, a service that has no
/// registrations therefore keeps its previous addresses.
/// </remarks>
internal sealed class KnownReplicas
{
    /// <summary>
    /// The grace period. It exceeds a registration's default TTL, because a registration can still expire up to one TTL after the outage
    /// ends.
    /// </summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Dictionary<string, List<Uri>> _services = [];
    private LocalCopyState? _seen;
    private long? _graceStartedAt;

    /// <summary>Rebuilds the table from the copy. Returns whether any service is still using its previous addresses.</summary>
    public bool Update(LocalCopy copy)
    {
        lock (_gate)
        {
            var state = copy.Current;

            // Restart the grace period if the copy is out of date now, or was out of date at the previous update. Revision zero means that
            // the copy had not been loaded yet, which is no outage.
            if (_seen is { Revision: > 0 } && !(_seen.IsCurrent && state.IsCurrent)) _graceStartedAt = Scheduler.Time.GetTimestamp();
            _seen = state;
            var former = _graceStartedAt is { } time && Scheduler.Time.GetElapsedTime(time) < Grace ? _services : [];
            _services = state.Entries.Values.GroupBy(GetPrefix).ToDictionary(
                service => service.Key, service => service.SelectMany(entry => ServiceKeys.ReadAddresses(entry.Value)).Distinct().ToList());
            var missing = former.Where(service => !_services.ContainsKey(service.Key)).ToList();
            foreach (var (prefix, addresses) in missing) _services[prefix] = addresses;
            return missing.Count > 0;
        }
    }

    public List<Uri> Find(LocalCopy copy, string prefix)
    {
        lock (_gate)
        {
            if (copy.Current.Entries != _seen?.Entries) Update(copy);
            return _services.GetValueOrDefault(prefix, []);
        }
    }

    /// <summary>Returns <c>services/NAME/</c> for the key <c>services/NAME/ID</c>.</summary>
    private static string GetPrefix(StoreEntry entry)
    {
        var key = entry.Key.ToString();
        return key[..(key.IndexOf('/', ServiceKeys.Root.Length) + 1)];
    }
}
