using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Membership;

/// <summary>The Akka extension that tracks whether this actor system still belongs to its Akka.Cluster.</summary>
/// <remarks>
/// If the split-brain resolver uses a <see cref="QuorumLease"/>, the extension also maintains a list of removed members in the store (see
/// <see cref="RemovalRecord"/>). It reads that list every second and downs this member when it is listed, so that a member on the losing
/// side of a partition shuts down even though no gossip reaches it.
/// </remarks>
#pragma warning disable CA1001 // Akka does not dispose extensions, and the token source holds only memory.
internal sealed class ClusterMembership : IExtension
#pragma warning restore CA1001
{
    private const int MaxUnrecorded = 10_000;
    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_checkTimeout = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system;
    private readonly Lazy<RemovalRecord>? _record;
    private readonly ConcurrentDictionary<UniqueAddress, bool> _unrecorded = new();
    private readonly CancellationTokenSource _removed = new();
    private volatile Func<bool>? _hasExpired;
    private int _hasLoggedRemoval;
    private int _hasLoggedDenial;

    private ClusterMembership(ExtendedActorSystem system)
    {
        _system = system;

        // The key must not start with the lock's name and a slash, because it would be mistaken for the lock's holder.
        if (ResolverSettings.FindLeaseName(system) is { } leaseName)
        {
            var key = $"{ResolverSettings.GetLockName(leaseName)}-removed";
            _record = new(
                () => new(QuorumSetup.GetStore(system), key, GetId(Cluster.SelfUniqueAddress)) { OnDenied = () => LogDenial(key) },
                LazyThreadSafetyMode.PublicationOnly);
        }

        // The resolver creates its lease while the cluster extension starts, so this thread must not wait for that extension.
        if (system.Settings.HasCluster) _ = Task.Run(RunAsync);
    }

    /// <summary>Cancelled when this member is downed or removed. It is never cancelled in a system without Akka.Cluster.</summary>
    public CancellationToken Removed => _removed.Token;

    /// <summary>Like <see cref="Removed"/>, but also checks the clock, because timers fire late after a pause.</summary>
    public bool IsRemoved => Removed.IsCancellationRequested || (_hasExpired?.Invoke() ?? false);

    public Cluster Cluster => Cluster.Get(_system);

    public static ClusterMembership For(ActorSystem system) => system.WithExtension<ClusterMembership, Provider>();

    /// <summary>Whether the member was in the store's list of removed members when this system last read it.</summary>
    public bool IsRecorded(UniqueAddress member) => _record is { IsValueCreated: true } && _record.Value.Known.Contains(GetId(member));

    /// <summary>Checks the store for this member's removal.</summary>
    /// <returns>False if this member was removed.</returns>
    /// <exception cref="QuorumException">The store did not respond.</exception>
    public Task<bool> IsMemberAsync(CancellationToken cancellationToken) => TryRecordAsync([], cancellationToken);

    /// <summary>Records the removal of other members, unless this member was removed first.</summary>
    /// <returns>False if this member was removed.</returns>
    /// <exception cref="QuorumException">The store did not respond. Retrying is safe.</exception>
    public async Task<bool> TryRecordAsync(IEnumerable<UniqueAddress> members, CancellationToken cancellationToken)
    {
        if (_record is null) return !IsRemoved;

        // A member that is already downed records nobody. Its resolver may have downed all members, and that decision must affect only its
        // own side of the partition, not the survivors on the other side.
        string[] ids = IsRemoved ? [] : [.. members.Select(GetId)];
        if (!await _record.Value.TryAddAsync(ids, cancellationToken).ConfigureAwait(false)) DownSelf();
        return !IsRemoved;
    }

    /// <summary>Records a member's removal with the next periodic check.</summary>
    public void RecordLater(UniqueAddress member)
    {
        if (_record is not null && _unrecorded.Count < MaxUnrecorded) _unrecorded[member] = true;
    }

    public void MarkRemoved() => _ = _removed.CancelAsync();

    /// <summary>Treats this member as removed once the condition is true. The condition must never become false again.</summary>
    public void RemoveWhen(Func<bool> hasExpired) => _hasExpired = hasExpired;

    /// <summary>The id includes the system's uid, so a process that restarts on the same port is a different member.</summary>
    private static string GetId(UniqueAddress member) =>
        string.Create(CultureInfo.InvariantCulture, $"{member.Address.Host}:{member.Address.Port}#{member.Uid}");

    private async Task RunAsync()
    {
        _system.SystemActorOf(Props.Create(() => new RemovalListener(this)).WithDeploy(Deploy.Local), "quorum-removal-listener");
        while (_record is not null && !Cluster.IsTerminated)
        {
            await CheckAsync().ConfigureAwait(false);
            await Task.Delay(s_checkInterval).ConfigureAwait(false);
        }
    }

    private async Task CheckAsync()
    {
        using var timeout = new CancellationTokenSource(s_checkTimeout);
        try
        {
            var members = _unrecorded.Keys;
            await TryRecordAsync(members, timeout.Token).ConfigureAwait(false);
            foreach (var member in members) _unrecorded.TryRemove(member, out _);
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException or InvalidOperationException)
        {
            _system.Log.Debug("Could not check the removed members in ActorQuorum, retrying: {0}", error.Message);
        }
    }

    private void LogDenial(string key)
    {
        if (Interlocked.Exchange(ref _hasLoggedDenial, 1) != 0) return;
        _system.Log.Warning(
            "Removed members cannot be recorded, so both sides of a partition may survive. Allow this user to read and write {0}", key);
    }

    private void DownSelf()
    {
        MarkRemoved();
        var cluster = Cluster;
        if (cluster.IsTerminated) return;
        if (Interlocked.Exchange(ref _hasLoggedRemoval, 1) == 0)
            _system.Log.Error("The Akka.Cluster has removed {0}, so it is shutting down. Restart it to join again", cluster.SelfAddress);

        // Before downing itself, this member downs those that are recorded as removed, and the reachable ones that are still joining. The
        // surviving side may not know the joining members, which would otherwise stay behind as a second cluster.
        var state = cluster.State;
        foreach (var member in state.Members.Where(member => member.UniqueAddress != cluster.SelfUniqueAddress))
        {
            var isJoiningHere = member.Status is MemberStatus.Joining or MemberStatus.WeaklyUp && !state.Unreachable.Contains(member);
            if (isJoiningHere || IsRecorded(member.UniqueAddress)) cluster.Down(member.Address);
        }

        cluster.Down(cluster.SelfAddress);
    }

    private sealed class Provider : ExtensionIdProvider<ClusterMembership>
    {
        public override ClusterMembership CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
