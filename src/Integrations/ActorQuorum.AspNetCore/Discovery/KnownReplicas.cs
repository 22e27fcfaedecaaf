using ActorQuorum.Copies;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The addresses of each service's replicas, derived from the changes of the <see cref="LocalCopy"/> of the registrations that
/// <see cref="QuorumEndpointProviderFactory"/> keeps. A change affects only its own service. This class is thread-safe.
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
    private readonly Dictionary<string, Service> _services = [];

    /// <summary>Stands for all services that have no replicas, so that looking up a name stores nothing.</summary>
    private readonly Service _unknown = new();

    /// <summary>The prefixes of the services that keep their previous addresses.</summary>
    private HashSet<string> _retained = [];
    private MonotonicTimestamp? _graceStartedAt;

    /// <summary>Applies changes, and ends the grace period if it is over.</summary>
    /// <param name="state">The state of the copy before the changes.</param>
    /// <param name="changes">Null if only time has passed.</param>
    /// <returns>Whether any service is still using its previous addresses.</returns>
    public bool Update(LocalCopyState state, StoreChanges? changes)
    {
        lock (_gate)
        {
            // Revision zero means that the copy has not been loaded yet, which is no outage.
            if (state is { Revision: > 0, IsCurrent: false }) _graceStartedAt = MonotonicTimestamp.Now;
            var affected = changes is { IsSnapshot: true } ? ClearRegistrations() : _retained;
            foreach (var (key, entry, _) in changes?.Changes ?? [])
            {
                var prefix = GetPrefix(key);
                if (!_services.TryGetValue(prefix, out var service)) _services[prefix] = service = new();
                if (entry is null) service.Registrations.Remove(key);
                else service.Registrations[key] = [.. ServiceKeys.ReadAddresses(entry.Value)];
                affected.Add(prefix);
            }

            _retained = [];
            var isInGrace = _graceStartedAt?.Elapsed < Grace;
            foreach (var prefix in affected)
            {
                if (isInGrace && _services[prefix].Registrations.Count == 0) _retained.Add(prefix);
                else Publish(prefix);
            }

            return _retained.Count > 0;
        }
    }

    /// <summary>Returns a service's addresses, and a token that is cancelled when they may have changed.</summary>
    public (List<Uri> Addresses, CancellationToken Changed) Find(string prefix)
    {
        lock (_gate)
        {
            var service = _services.GetValueOrDefault(prefix, _unknown);
            return (service.Addresses, service.Changed);
        }
    }

    /// <summary>Returns <c>services/NAME/</c> for the key <c>services/NAME/ID</c>.</summary>
    private static string GetPrefix(Bytes key)
    {
        var text = key.ToString();
        return text[..(text.IndexOf('/', ServiceKeys.Root.Length) + 1)];
    }

    private HashSet<string> ClearRegistrations()
    {
        foreach (var service in _services.Values) service.Registrations.Clear();
        return [.. _services.Keys];
    }

    private void Publish(string prefix)
    {
        var service = _services[prefix];
        if (service.Addresses.Count == 0) _unknown.Publish();
        service.Publish();
        if (service.Registrations.Count == 0) _services.Remove(prefix);
    }

    private sealed class Service
    {
        // The source is not disposed, because resolved endpoints still use its token.
        private CancellationTokenSource? _changed;

        public SortedDictionary<Bytes, Uri[]> Registrations { get; } = new(LocalCopy.KeyOrder);

        public List<Uri> Addresses { get; private set; } = [];

        public CancellationToken Changed => (_changed ??= new()).Token;

        public void Publish()
        {
            Addresses = [.. Registrations.Values.SelectMany(addresses => addresses).Distinct()];

            // The callbacks run later, outside the lock.
            _ = Interlocked.Exchange(ref _changed, null)?.CancelAsync();
        }
    }
}
