using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Pins a client to one cluster (its home cluster), and decides when the client may switch to a successor, such as a restore from backup at
/// the same addresses. Without pinning, two replicas of an application could hold the same lock in different clusters. All sessions of one
/// host or CLI command share an instance.
/// </summary>
/// <remarks>
/// The class does no I/O. <c>ClusterProbe</c> asks every endpoint which cluster it belongs to, and passes the results to
/// <see cref="OnProbed"/>:
/// <list type="number">
/// <item>A new client adopts the cluster that <see cref="SeenCluster.Choose"/> selects.</item>
/// <item>A running client keeps its cluster while that cluster responds and is not known to lack a quorum.</item>
/// <item>Otherwise the successor is the cluster that a new client would choose, if the home cluster has lost most of its addresses, or else
/// a cluster that was restored later.</item>
/// <item>The client switches only after a trial period, because a restarting cluster looks like one that no longer exists.</item>
/// </list>
/// A switch or a rollback ends the current <see cref="ClusterEpoch"/>, which tells watches and locks that their revisions and leases are no
/// longer valid.
/// </remarks>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class HomeCluster
#pragma warning restore CA1001
{
    private const int MaxRememberedClusters = 64;

    /// <summary>
    /// The trial period: how long a successor must keep responding, with the home cluster unavailable, before the client switches. The
    /// delay matters behind a load balancer, which may still lead to nodes of the home cluster.
    /// </summary>
    private static readonly TimeSpan s_trialPeriod = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the home cluster must be unavailable in the doubtful cases: the successor has not taken over the home cluster's addresses,
    /// or was already running before the outage.
    /// </summary>
    private static readonly TimeSpan s_longOutage = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long after a switch the other clients may still be using the old cluster. Lock holders switch within this time, because they
    /// send a request at least every two seconds.
    /// </summary>
    private static readonly TimeSpan s_switchGracePeriod = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();

    /// <summary>When each cluster was first seen.</summary>
    private readonly Dictionary<ClusterFingerprint, long> _firstSeenAt = [];

    /// <summary>Cancelled when the current epoch ends.</summary>
    private CancellationTokenSource _ended = new();
    private volatile ClusterEpoch _epoch;
    private volatile SeenCluster? _current;
    private volatile string? _header;
    private volatile string[]? _configured;

    /// <summary>When the successor's trial period began, or 0 if there is none.</summary>
    private long _trialSince;

    /// <summary>When the home cluster's outage began, or 0 if there is none.</summary>
    private long _outageSince;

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

    /// <summary>Whether the client was logged in when the cluster last responded.</summary>
    public bool HasLogin { get; set; }

    /// <summary>Whether a successor is in its trial period, and will take over unless the home cluster responds.</summary>
    public bool IsTryingSuccessor
    {
        get
        {
            lock (_gate) return _trialSince != 0;
        }
    }

    /// <summary>Whether the settings have changed to addresses at which the cluster has never responded.</summary>
    public bool IsUnlisted { get; private set; }

    public SettingsMismatch Mismatch { get; } = new();

    /// <summary>
    /// Whether the cluster ID in a response belongs to another cluster. The client must check, because etcd ignores <see cref="Header"/>.
    /// </summary>
    public bool IsForeign(ulong? clusterId) =>
        clusterId > 0 && _current is { Fingerprint.Id: > 0 } home && clusterId != home.Fingerprint.Id;

    /// <summary>Ends the outage. Call it only for a response that needed a quorum.</summary>
    public void OnQuorumResponse() => Volatile.Write(ref _outageSince, 0);

    public void OnOutage() => Interlocked.CompareExchange(ref _outageSince, Scheduler.Time.GetTimestamp(), 0);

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
    /// Processes the clusters that responded at <paramref name="addresses"/>. Returns the successor to switch to now, or null.
    /// </summary>
    public SeenCluster? OnProbed(List<SeenCluster> seen, string[] addresses)
    {
        lock (_gate)
        {
            // A "blank" cluster is a node without data that is still waiting to join. A client whose home is blank may choose again, and
            // any other client ignores blank clusters.
            var hasNoHome = _current is not { IsBlank: false };
            if (!hasNoHome) seen = seen.FindAll(cluster => !cluster.IsBlank);

            // Below, "chosen" is the cluster that a new client would pick, "homeAsSeen" is the home cluster's response (null if there was
            // none), and "other" is the chosen cluster if it is not the home cluster.
            var configured = _configured ?? addresses;
            var chosen = SeenCluster.Choose(seen, configured);
            if ((hasNoHome ? chosen : _current) is not { } home) return null;

            var homeAsSeen = seen.Find(cluster => cluster.Fingerprint.Matches(home.Fingerprint));
            var other = chosen?.Fingerprint.Matches(home.Fingerprint) == false ? chosen : null;
            if (homeAsSeen is { IsServing: true }) OnQuorumResponse();
            if (homeAsSeen is null or { IsServing: false }) OnOutage();
            if (_firstSeenAt.Count >= MaxRememberedClusters) _firstSeenAt.Clear();
            foreach (var cluster in seen) _firstSeenAt.TryAdd(cluster.Fingerprint, Scheduler.Time.GetTimestamp());

            // Reset the trial timer. The end of this method restores it if there is still a successor.
            var trialSince = Interlocked.Exchange(ref _trialSince, 0);

            // If the home cluster is really a member of the other cluster that lost its disk and bootstrapped alone, switch at once. A
            // client can have chosen such a node by starting while the real cluster was down.
            if (other is not null && other.RespondsAtMajorityOf(addresses.Length) && home.IsLostMemberOf(other)) return other;

            // The home cluster responds and is not known to lack a quorum, so keep it.
            if (homeAsSeen is { LacksQuorum: false })
            {
                Adopt(home.UpdateFrom(homeAsSeen, addresses), other);
                return null;
            }

            // Find a successor: the other cluster if it has taken over most of the home cluster's addresses, or else one that was restored
            // later.
            var isDisplaced = other is not null && home.HasLostMostAddresses(other, configured);
            if ((isDisplaced ? other : home.FindRecovery(seen)) is not { } next) return null;

            // A restored cluster that was already running before the outage, and has not taken over the addresses, is probably a test of
            // the backups. Do not switch to it.
            var ranBeforeOutage = _firstSeenAt[next.Fingerprint] < Volatile.Read(ref _outageSince);
            if (ranBeforeOutage && !isDisplaced) return null;

            // Switch once both the required outage and the trial period have passed. The trial starts so that the two can end together.
            var outage = isDisplaced && !ranBeforeOutage ? s_trialPeriod : s_longOutage;
            if (GetElapsed(_outageSince) >= outage && GetElapsed(trialSince) >= s_trialPeriod) return next;
            if (GetElapsed(_outageSince) >= outage - s_trialPeriod)
                _trialSince = trialSince == 0 ? Scheduler.Time.GetTimestamp() : trialSince;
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
            _firstSeenAt.Clear();
            Adopt(next, chosen: null);
            OnQuorumResponse();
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

    private static TimeSpan GetElapsed(long since) => since == 0 ? TimeSpan.Zero : Scheduler.Time.GetElapsedTime(since);

    /// <summary>
    /// Makes <paramref name="cluster"/> the home cluster. <paramref name="chosen"/> is the different cluster that a new client would
    /// choose, if any, and causes a warning.
    /// </summary>
    private void Adopt(SeenCluster cluster, SeenCluster? chosen)
    {
        _header = cluster.Fingerprint.ToString();
        _current = cluster;
        Mismatch.Update(cluster, chosen);
    }
}
