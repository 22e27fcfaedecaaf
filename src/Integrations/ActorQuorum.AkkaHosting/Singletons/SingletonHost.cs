using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.AkkaHosting.Nodes;
using ActorQuorum.Scheduling;
using Akka;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>
/// The Akka extension that runs an actor system's <see cref="QuorumSingleton"/> instances, and stops them when the system shuts down or is
/// removed from its Akka.Cluster. It then transfers the node's leadership, because the singletons run only on the leader and would
/// otherwise run nowhere.
/// </summary>
#pragma warning disable CA1001 // Akka does not dispose extensions, and the token source holds only memory.
internal sealed class SingletonHost : IExtension
#pragma warning restore CA1001
{
    private static readonly TimeSpan s_handOverTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(10);

    private readonly ActorSystem _system;
    private readonly ISingletonNode _node;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly List<Task> _singletons = [];
    private Task? _stopTask;

    private SingletonHost(ActorSystem system)
    {
        _system = system;
        _node = QuorumSetup.GetSingletonNode(system);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceStop, "quorum-singletons", async () =>
        {
            await StopOnceAsync().AnyContext();
            return Done.Instance;
        });
        ClusterMembership.For(system).Removed.UnsafeRegister(_ => _ = StopOnceAsync(), null);
    }

    public static SingletonHost For(ActorSystem system) => system.WithExtension<SingletonHost, Provider>();

    /// <summary>Runs a singleton while the node is the leader, unless this host has stopped.</summary>
    public void Add(Func<NodeRole, CancellationToken, Task> lead)
    {
        lock (_gate)
        {
            if (_stopTask is null) _singletons.Add(Scheduler.Run(() => _node.WhileLeadingAsync(lead, _stopping.Token)));
        }
    }

    /// <summary>Stops all singletons permanently, and transfers the leadership.</summary>
    public Task StopOnceAsync()
    {
        lock (_gate) return _stopTask ??= Scheduler.Run(StopAsync);
    }

    private async Task StopAsync()
    {
        await _stopping.SignalAsync().AnyContext();
        await Task.WhenAll(_singletons).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        await TransferLeadershipAsync().AnyContext();
        _ = AvoidLeadershipAsync();
    }

    /// <summary>
    /// Transfers the leadership again whenever the node is re-elected. The delay grows, because all other nodes may be doing the same.
    /// </summary>
    private async Task AvoidLeadershipAsync()
    {
        var pause = s_firstPause;
        while (true)
        {
            await Task.Delay(pause, Scheduler.Time).AnyContext();
            if (_system.WhenTerminated.IsCompleted || _node.IsStopped) return;
            if (_node.Status.Role != Role.Leader) continue;
            await TransferLeadershipAsync().AnyContext();
            pause = pause * 2 < s_maxPause ? pause * 2 : s_maxPause;
        }
    }

    /// <summary>
    /// Transfers the leadership, preferably to the next connected voter by name, so that two stopping nodes do not pass it back and forth.
    /// </summary>
    private async Task TransferLeadershipAsync()
    {
        if (_node.Status.Role != Role.Leader) return;
        try
        {
            using var timeout = new CancellationTokenSource(s_handOverTimeout, Scheduler.Time);
            var inspection = await _node.InspectAsync(timeout.Token).AnyContext();
            var self = inspection.Status.Self;
            var successor = inspection.Status.Members
                .Where(member => !member.IsLearner && inspection.Peers.Any(peer => peer.Id == member.Id && peer.IsConnected))
                .OrderBy(member => string.CompareOrdinal(member.Name, self.Name) < 0)
                .FirstOrDefault(member => member.Id != self.Id);
            if (successor is not null && !await _node.HandOverAsync(s_handOverTimeout, successor.Id).AnyContext())
                await _node.HandOverAsync(s_handOverTimeout).AnyContext();
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            _system.Log.Debug("Could not transfer the node's leadership, retrying: {0}", error.Message);
        }
    }

    private sealed class Provider : ExtensionIdProvider<SingletonHost>
    {
        public override SingletonHost CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
