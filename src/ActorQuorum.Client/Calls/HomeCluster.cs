using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Decides which cluster a client belongs to (docs/reference/client-failover.md). The answers of its addresses go in,
/// and it does no I/O. The sessions of one host, or of one command, share it.
/// </summary>
/// <remarks>
/// A cluster that is down looks like one that is gone. So the client moves only to a cluster that looks like a replacement, and it waits
/// longer if the evidence is weaker.
/// </remarks>
#pragma warning disable CA1001 // The token source holds only memory.
internal sealed class HomeCluster
#pragma warning restore CA1001
{
    private const int MaxStrangers = 64;

    /// <summary>A successor must answer alone for this long, because a balancer can still have nodes of the home cluster.</summary>
    private static readonly TimeSpan s_trial = TimeSpan.FromSeconds(2);

    /// <summary>A doubtful successor is followed only after an outage of this length.</summary>
    private static readonly TimeSpan s_longOutage = TimeSpan.FromSeconds(20);

    /// <summary>The holders of locks move at about the same time, because they call at least every two seconds.</summary>
    private static readonly TimeSpan s_settling = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();

    /// <summary>When each other cluster was first seen.</summary>
    private readonly Dictionary<ClusterMark, long> _strangers = [];
    private CancellationTokenSource _ended = new();
    private volatile ClusterStay _stay;
    private volatile SeenCluster? _current;
    private volatile string? _header;
    private (ClusterMark Mark, long Since)? _trial;
    private long _missingSince;
    private long _servedAt;

    public HomeCluster() => _stay = new(Task.CompletedTask, _ended.Token);

    /// <summary>Null until a cluster is chosen. It lists all addresses at which the cluster has ever answered.</summary>
    public SeenCluster? Current => _current;

    /// <summary>The value for <see cref="ClusterMark.Header"/>, or null.</summary>
    public string? Header => _header;

    public ClusterStay Stay => _stay;

    /// <summary>Whether the client was logged in when the cluster last answered.</summary>
    public bool HasLogin { get; set; }

    /// <summary>Whether another cluster takes over soon, unless the home cluster answers.</summary>
    public bool IsTryingSuccessor
    {
        get
        {
            lock (_gate) return _trial is not null;
        }
    }

    /// <summary>Checks the id in an answer. Earlier releases and etcd do not refuse the calls for another cluster.</summary>
    public bool IsStranger(ulong? clusterId) => clusterId > 0 && _current is { Mark.Id: > 0 } home && clusterId != home.Mark.Id;

    /// <summary>Records an answer of the cluster. If <paramref name="hasQuorum"/> is set, the answer needed a leader.</summary>
    public void OnAnswered(bool hasQuorum)
    {
        Volatile.Write(ref _missingSince, 0);
        if (hasQuorum) Volatile.Write(ref _servedAt, Scheduler.Time.GetTimestamp());
    }

    public void OnOutage() => Interlocked.CompareExchange(ref _missingSince, Scheduler.Time.GetTimestamp(), 0);

    /// <summary>
    /// Returns the addresses that the client still needs beside a new list, because its cluster has answered at none of that list. A typing
    /// error then cuts nobody off, and the holders of a lock do not move to another cluster one by one.
    /// </summary>
    public string[] FindNeeded(IEnumerable<string> listed)
    {
        if (_current is not { IsBlank: false } home || home.Addresses.Intersect(listed).Any()) return [];
        var missingSince = Volatile.Read(ref _missingSince);
        var isMissing = missingSince != 0 && Scheduler.Time.GetElapsedTime(missingSince) >= s_trial;
        lock (_gate) return isMissing && _strangers.Count > 0 ? [] : [.. home.Addresses];
    }

    /// <summary>Takes the result of <see cref="SeenCluster.Group"/>, and returns the cluster to move to, or null.</summary>
    public SeenCluster? OnSurveyed(List<SeenCluster> seen, string[] addresses)
    {
        lock (_gate)
        {
            var trial = _trial;
            _trial = null;
            var isChosen = _current is { IsBlank: false };
            if (isChosen) seen = seen.FindAll(cluster => !cluster.IsBlank);
            if ((isChosen ? _current : ChooseFirst(seen, addresses.Length)) is not { } home) return null;
            var now = Scheduler.Time.GetTimestamp();
            if (_strangers.Count >= MaxStrangers) _strangers.Clear();
            foreach (var cluster in seen.Where(cluster => !cluster.Mark.Fits(home.Mark))) _strangers.TryAdd(cluster.Mark, now);

            string[] known = [.. home.Addresses.Intersect(addresses)];
            if (seen.Find(cluster => cluster.Mark.Fits(home.Mark)) is { } own)
            {
                var hasWholeMark = own.Mark.Founding != 0 || home.Mark.Founding == 0;
                Adopt((hasWholeMark ? own : home) with { Addresses = [.. known.Union(own.Addresses)] });
                return seen.Find(cluster => cluster != own && cluster.HasMostOf(addresses.Length) && IsLostMember(home, cluster));
            }

            var missingSince = Interlocked.CompareExchange(ref _missingSince, now, 0);
            var missingFor = missingSince == 0 ? TimeSpan.Zero : Scheduler.Time.GetElapsedTime(missingSince);
            if (ChooseFirst(seen, addresses.Length) is not { } next) return null;
            if (GetPatience(home, next, known, addresses.Length) is not { } patience || missingFor < patience - s_trial) return null;
            var triedSince = trial?.Mark == next.Mark ? trial.Value.Since : now;
            if (missingFor >= patience && Scheduler.Time.GetElapsedTime(triedSince) >= s_trial) return next;
            _trial = (next.Mark, triedSince);
            return null;
        }
    }

    /// <summary>Ends <paramref name="stay"/>, unless another session has already done so.</summary>
    public void MoveTo(SeenCluster next, ClusterStay stay)
    {
        lock (_gate)
        {
            if (stay.HasEnded) return;
            _ = _ended.SignalAsync();
            _ended = new();
            _strangers.Clear();
            Adopt(next);
            _stay = new(Task.Delay(s_settling, Scheduler.Time), _ended.Token);
        }
    }

    /// <summary>Ends <paramref name="stay"/> because the cluster has lost history that the client has seen.</summary>
    public void OnRolledBack(ClusterStay stay)
    {
        lock (_gate)
        {
            if (stay.HasEnded) return;

            // Whoever notices the end must already find the rollback in the next stay.
            var ended = Interlocked.Exchange(ref _ended, new());
            _stay = new(Task.Delay(s_settling, Scheduler.Time), _ended.Token) { RolledBackAt = Scheduler.Time.GetTimestamp() };
            _ = ended.SignalAsync();
        }
    }

    private static SeenCluster? ChooseFirst(List<SeenCluster> seen, int addresses) =>
        seen.Count > 0 && (seen[0].HasMostOf(addresses) || seen.Skip(1).All(seen[0].Outweighs)) ? seen[0] : null;

    /// <summary>A client that started during an outage can have found only a member that has founded a cluster by accident.</summary>
    private static bool IsLostMember(SeenCluster home, SeenCluster other) =>
        home is { IsRestored: false, Members: [var only] } && other.Members.Length > 1 && other.Members.Contains(only);

    /// <summary>Returns for how long the home cluster must be missing, or null if the other one is no replacement.</summary>
    private TimeSpan? GetPatience(SeenCluster home, SeenCluster next, string[] known, int addresses)
    {
        var takesItsPlace = known.Length == 0
            ? next.HasMostOf(addresses)
            : 2 * next.Addresses.Intersect(known).Count() > Math.Min(known.Length, home.Members.Length)
                && 2 * next.Members.Length > home.Members.Length;
        var hasRunBeside = Volatile.Read(ref _servedAt) > _strangers[next.Mark];
        if (takesItsPlace) return hasRunBeside ? s_longOutage : s_trial;

        var isRecovery = next.IsRestored && next.Term > home.Term;
        var isLarger = next.HasMostOf(addresses) && next.Members.Length > home.Members.Length;
        return !hasRunBeside && (isRecovery || isLarger) ? s_longOutage : null;
    }

    private void Adopt(SeenCluster cluster)
    {
        _header = cluster.Mark.ToString();
        _current = cluster;
        OnAnswered(hasQuorum: false);
    }
}
