using ActorQuorum.Core.Clusters;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Pins a client to one cluster (its home cluster), as ZooKeeper's client stays with its ensemble, and decides when the client switches.
/// Without pinning, two replicas of an application could hold the same lock in different clusters. All sessions of one host or CLI command
/// share an instance.
/// </summary>
/// <remarks>
/// The class does no I/O. <c>ClusterProbe</c> asks every endpoint which cluster it belongs to, and passes the results to
/// <see cref="OnProbed"/>:
/// <list type="number">
/// <item>A new client adopts the cluster that <see cref="SeenCluster.Choose"/> selects.</item>
/// <item>A running client follows a cluster that replaces its own (see <see cref="ClusterLineage"/>).</item>
/// <item>It chooses anew only if its cluster no longer serves, and either was in memory or has left the client's settings.</item>
/// </list>
/// A switch or a rollback ends the current <see cref="ClusterEpoch"/>, which tells watches and locks that their revisions and leases are no
/// longer valid.
/// </remarks>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class HomeCluster
#pragma warning restore CA1001
{
    /// <summary>
    /// How long the home cluster must not serve, while another one responds, before the client chooses anew. The delay outlasts an
    /// election, and lets retries through a load balancer find the remaining nodes of the home cluster.
    /// </summary>
    private static readonly TimeSpan s_trialPeriod = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long after a switch the other clients may still be using the old cluster. Lock holders switch within this time, because they
    /// send a request at least every two seconds.
    /// </summary>
    private static readonly TimeSpan s_switchGracePeriod = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();

    /// <summary>Cancelled when the current epoch ends.</summary>
    private CancellationTokenSource _ended = new();
    private volatile ClusterEpoch _epoch;
    private volatile SeenCluster? _current;
    private volatile string? _header;
    private volatile string[]? _configured;

    /// <summary>When the trial period began, or null if there is none.</summary>
    private MonotonicTimestamp? _trialSince;

    public HomeCluster() => _epoch = new(Task.CompletedTask, _ended.Token);

    /// <summary>
    /// The home cluster, or null until one is chosen. It includes the addresses at which the cluster responded earlier, as long as they are
    /// in use.
    /// </summary>
    public SeenCluster? Current => _current;

    /// <summary>
    /// The value of the request header <see cref="ClusterFingerprint.Header"/>, which makes nodes of other clusters reject a call. Null
    /// until a cluster is chosen.
    /// </summary>
    public string? Header => _header;

    /// <summary>The current period in which the client follows one history of one cluster.</summary>
    public ClusterEpoch Epoch => _epoch;

    /// <summary>Whether a new client takes a fork even if it has at most half of the addresses.</summary>
    public bool AcceptsForks { get; init; }

    /// <summary>Whether the client chooses anew once its cluster no longer serves.</summary>
    public bool MayChooseAnew => _current is { IsInMemory: true } || IsUnlisted;

    /// <summary>Whether the settings have changed to addresses at which the cluster has never responded.</summary>
    public bool IsUnlisted { get; private set; }

    public SettingsMismatch Mismatch { get; } = new();

    /// <summary>
    /// Whether the cluster ID in a response belongs to another cluster. The client must check, because etcd ignores <see cref="Header"/>.
    /// </summary>
    public bool IsForeign(ulong? clusterId) =>
        clusterId > 0 && _current is { Fingerprint.Id: > 0 } home && clusterId != home.Fingerprint.Id;

    /// <summary>
    /// Records the configured addresses. If none of them is a known address of the home cluster, it returns the former addresses, which the
    /// client keeps until the cluster responds at a new one. A typo then disconnects nobody, and the waiters for a lock do not move to
    /// another cluster one by one.
    /// </summary>
    public string[] OnConfigured(string[] addresses)
    {
        string[] kept = _current is { IsBlank: false } home && !home.Addresses.Intersect(addresses).Any() ? home.Addresses : [];
        _configured = addresses;
        IsUnlisted = kept.Length > 0;
        return kept;
    }

    /// <summary>
    /// Processes the clusters that responded at <paramref name="addresses"/>. Returns the cluster to switch to now, or null.
    /// <paramref name="isHomeServing"/> matters only if the client <see cref="MayChooseAnew"/>.
    /// </summary>
    public SeenCluster? OnProbed(List<SeenCluster> seen, string[] addresses, bool isHomeServing)
    {
        lock (_gate)
        {
            var trialSince = _trialSince;
            _trialSince = null;
            var chosen = SeenCluster.Choose(seen, _configured ?? addresses, AcceptsForks);
            var isOther = chosen is not null && _current?.Fingerprint.Matches(chosen.Fingerprint) == false;

            // A blank node does not know its cluster's lineage yet, so a client that has found only such nodes still counts as new.
            if (_current is not { IsBlank: false } home)
            {
                if (chosen is not null && !isOther) Adopt(chosen, other: null);
                return isOther ? chosen : null;
            }

            if (seen.Exists(cluster => cluster.IsBlank)) return null;
            if (home.FindReplacement(seen) is { } replacement) return replacement;
            if (seen.Find(cluster => cluster.Fingerprint.Matches(home.Fingerprint)) is { } homeAsSeen)
                Adopt(home.UpdateFrom(homeAsSeen, addresses), isOther ? chosen : null);
            if (!isOther || !MayChooseAnew || isHomeServing) return null;

            if (trialSince?.Elapsed >= s_trialPeriod) return chosen;
            _trialSince = trialSince ?? MonotonicTimestamp.Now;
            return null;
        }
    }

    /// <summary>
    /// Switches to <paramref name="next"/> and starts a new epoch, unless another session has already ended <paramref name="epoch"/>.
    /// </summary>
    public void MoveTo(SeenCluster next, ClusterEpoch epoch)
    {
        lock (_gate)
        {
            if (epoch.HasEnded) return;
            _ = _ended.SignalAsync();
            _ended = new();
            Adopt(next, other: null);
            IsUnlisted = false;
            _epoch = new(Task.Delay(s_switchGracePeriod, Scheduler.Time), _ended.Token);
        }
    }

    /// <summary>
    /// Ends <paramref name="epoch"/> and starts a new epoch, because the cluster has lost history that the client has seen.
    /// </summary>
    public void OnRolledBack(ClusterEpoch epoch)
    {
        lock (_gate)
        {
            if (epoch.HasEnded) return;

            // Publish the next epoch first, because the cancellation callbacks of the old one read the new RolledBackAt.
            var ended = Interlocked.Exchange(ref _ended, new());
            _epoch = new(Task.Delay(s_switchGracePeriod, Scheduler.Time), _ended.Token) { RolledBackAt = Scheduler.Time.GetTimestamp() };
            _ = ended.SignalAsync();
        }
    }

    /// <summary>
    /// Makes <paramref name="cluster"/> the home cluster. <paramref name="other"/> is the different cluster that a new client would
    /// choose, if any, and causes a warning.
    /// </summary>
    private void Adopt(SeenCluster cluster, SeenCluster? other)
    {
        _header = cluster.Fingerprint.ToString();
        _current = cluster;
        Mismatch.Update(cluster, other);
    }
}
