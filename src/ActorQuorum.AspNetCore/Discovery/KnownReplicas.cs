using ActorQuorum.Copies;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The replicas of all services. After an outage or a restore, they may have to register again. So for a while, a service without any
/// keeps those that it had. Any thread can use this class.
/// </summary>
internal sealed class KnownReplicas
{
    /// <summary>This exceeds the default life of a registration, which can end only that long after the outage.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Dictionary<string, List<Uri>> _services = [];
    private LocalCopyState? _seen;
    private long? _returnedAt;

    /// <summary>Returns whether a service keeps its former replicas.</summary>
    public bool Update(LocalCopy copy)
    {
        lock (_gate)
        {
            var state = copy.Current;
            if (_seen is { Revision: > 0 } && !(_seen.IsCurrent && state.IsCurrent)) _returnedAt = Scheduler.Time.GetTimestamp();
            _seen = state;
            var former = _returnedAt is { } time && Scheduler.Time.GetElapsedTime(time) < Grace ? _services : [];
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

    private static string GetPrefix(StoreEntry entry)
    {
        var key = entry.Key.ToString();
        return key[..(key.IndexOf('/', ServiceKeys.Root.Length) + 1)];
    }
}
