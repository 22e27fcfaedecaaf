using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// The cluster that a client uses. It takes the results of surveys, and does no I/O. The sessions of one host, or of one command, share it.
/// </summary>
/// <remarks>
/// A new client takes the result of <see cref="SeenCluster.Choose"/>. A running client stays while its cluster has a quorum. Otherwise it
/// takes that result if its cluster has lost most of its addresses, or else a later restore. The client waits before it switches, because
/// a cluster that is restarting looks like one that is gone.
/// </remarks>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class HomeCluster
#pragma warning restore CA1001
{
    private const int MaxRemembered = 64;

    /// <summary>A successor must answer alone for this long, because a balancer can still have nodes of the home cluster.</summary>
    private static readonly TimeSpan s_trial = TimeSpan.FromSeconds(2);

    /// <summary>A doubtful successor is followed only after an outage of this length.</summary>
    private static readonly TimeSpan s_longOutage = TimeSpan.FromSeconds(20);

    /// <summary>The holders of locks move at about the same time, because they call at least every two seconds.</summary>
    private static readonly TimeSpan s_settling = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();

    /// <summary>When each cluster was first seen.</summary>
    private readonly Dictionary<ClusterFingerprint, long> _firstSeenAt = [];
    private CancellationTokenSource _ended = new();
    private volatile ClusterEpoch _stay;
    private volatile SeenCluster? _current;
    private volatile string? _header;
    private volatile string[]? _configured;
    private long _trialSince;
    private long _missingSince;

    public HomeCluster() => _stay = new(Task.CompletedTask, _ended.Token);

    /// <summary>Null until a cluster is chosen. It lists all addresses at which the cluster has ever answered.</summary>
    public SeenCluster? Current => _current;

    /// <summary>The value for <see cref="ClusterFingerprint.Header"/>, or null.</summary>
    public string? Header => _header;

    public ClusterEpoch Stay => _stay;

    /// <summary>Whether the client was logged in when the cluster last answered.</summary>
    public bool HasLogin { get; set; }

    /// <summary>Whether another cluster takes over soon, unless the home cluster answers.</summary>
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

    /// <summary>Checks the id in an answer. Earlier releases and etcd do not refuse the calls for another cluster.</summary>
    public bool IsStranger(ulong? clusterId) => clusterId > 0 && _current is { Mark.Id: > 0 } home && clusterId != home.Mark.Id;

    /// <summary>Ends an outage. Only a response that needed a quorum does so.</summary>
    public void OnServed() => Volatile.Write(ref _missingSince, 0);

    public void OnOutage() => Interlocked.CompareExchange(ref _missingSince, Scheduler.Time.GetTimestamp(), 0);

    /// <summary>
    /// Takes the addresses in the settings, and returns the former addresses to keep until the cluster responds at a new one. A typing
    /// error then disconnects nobody, and the contenders for a lock do not move to another cluster one by one.
    /// </summary>
    public string[] OnConfigured(string[] addresses)
    {
        string[] kept = _current is { IsBlank: false } home && !home.Addresses.Intersect(addresses).Any() ? home.Addresses : [];
        _configured = addresses;
        IsUnlisted = kept.Length > 0;
        return kept;
    }

    /// <summary>Takes the clusters that responded at <paramref name="addresses"/>, and returns the cluster to move to, or null.</summary>
    public SeenCluster? OnSurveyed(List<SeenCluster> seen, string[] addresses)
    {
        lock (_gate)
        {
            var isNew = _current is not { IsBlank: false };
            if (!isNew) seen = seen.FindAll(cluster => !cluster.IsBlank);
            var configured = _configured ?? addresses;
            var chosen = SeenCluster.Choose(seen, configured);
            if ((isNew ? chosen : _current) is not { } home) return null;

            var own = seen.Find(cluster => cluster.Mark.Matches(home.Mark));
            var other = chosen?.Mark.Matches(home.Mark) == false ? chosen : null;
            if (own is { IsServing: true }) OnServed();
            if (own is null or { IsServing: false }) OnOutage();
            if (_firstSeenAt.Count >= MaxRemembered) _firstSeenAt.Clear();
            foreach (var cluster in seen) _firstSeenAt.TryAdd(cluster.Mark, Scheduler.Time.GetTimestamp());
            var trialSince = Interlocked.Exchange(ref _trialSince, 0);

            // A client that started during an outage may have found nothing but a member that lost its disk.
            if (other is not null && other.HasMostOf(addresses.Length) && home.IsLostMemberOf(other)) return other;
            if (own is { LacksQuorum: false })
            {
                Adopt(home.UpdateFrom(own, addresses), other);
                return null;
            }

            var isDisplaced = other is not null && home.HasLostMostAddresses(other, configured);
            if ((isDisplaced ? other : home.FindRecovery(seen)) is not { } next) return null;

            // A restore that ran before the outage began is a drill.
            var hasRunBeside = _firstSeenAt[next.Mark] < Volatile.Read(ref _missingSince);
            if (hasRunBeside && !isDisplaced) return null;
            var outage = isDisplaced && !hasRunBeside ? s_trial : s_longOutage;
            if (GetElapsed(_missingSince) >= outage && GetElapsed(trialSince) >= s_trial) return next;
            if (GetElapsed(_missingSince) >= outage - s_trial) _trialSince = trialSince == 0 ? Scheduler.Time.GetTimestamp() : trialSince;
            return null;
        }
    }

    /// <summary>Ends <paramref name="stay"/>, unless another session has already done so.</summary>
    public void MoveTo(SeenCluster next, ClusterEpoch stay)
    {
        lock (_gate)
        {
            if (stay.HasEnded) return;
            _ = _ended.SignalAsync();
            _ended = new();
            _firstSeenAt.Clear();
            Adopt(next, chosen: null);
            OnServed();
            _stay = new(Task.Delay(s_settling, Scheduler.Time), _ended.Token);
        }
    }

    /// <summary>Ends <paramref name="stay"/> because the cluster has lost history that the client has seen.</summary>
    public void OnRolledBack(ClusterEpoch stay)
    {
        lock (_gate)
        {
            if (stay.HasEnded) return;

            // Publish the next stay first, because callbacks of the ended stay read its RolledBackAt.
            var ended = Interlocked.Exchange(ref _ended, new());
            _stay = new(Task.Delay(s_settling, Scheduler.Time), _ended.Token) { RolledBackAt = Scheduler.Time.GetTimestamp() };
            _ = ended.SignalAsync();
        }
    }

    private static TimeSpan GetElapsed(long since) => since == 0 ? TimeSpan.Zero : Scheduler.Time.GetElapsedTime(since);

    private void Adopt(SeenCluster cluster, SeenCluster? chosen)
    {
        _header = cluster.Mark.ToString();
        _current = cluster;
        Mismatch.Update(cluster, chosen);
    }
}
