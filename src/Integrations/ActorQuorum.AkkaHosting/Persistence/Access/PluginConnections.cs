using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Client;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// The state that all ActorQuorum persistence plugins of one actor system share: the connections to the journal's clusters, and one
/// <see cref="JournalRouter"/> (which maps persistence IDs to clusters) for each key prefix.
/// </summary>
internal sealed class PluginConnections
{
    private static readonly ConditionalWeakTable<ActorSystem, PluginConnections> s_instances = [];

    private readonly ActorSystem _system;
    private readonly JournalClusters _setup;
    private readonly Dictionary<string, JournalRouter> _routers = [];
    private readonly ConcurrentDictionary<string, bool> _connectedNames = [];

    private PluginConnections(ActorSystem system)
    {
        _system = system;
        _setup = system.Settings.Setup.Get<JournalClusters>().GetOrElse(new());
        var named = _setup.CopyStores();
        if (!named.ContainsKey(JournalMap.FirstClusterName)) named[JournalMap.FirstClusterName] = QuorumSetup.GetStore(system);
        Clusters = new(named, Connect);
        LostState = new(system);
        foreach (var store in named.Values) LostState.Follow(store);
    }

    public LostStateMonitor LostState { get; }

    public ClusterConnections Clusters { get; }

    /// <summary>
    /// Prevents the deletion of an actor's events from overlapping with the deletion of its last snapshot. The queue is shared, because
    /// Akka sends these two requests to different plugins.
    /// </summary>
    public PersistenceIdQueue Deletes { get; } = new();

    public static PluginConnections Of(ActorSystem system) => s_instances.GetValue(system, static system => new(system));

    public JournalRouter GetRouter(string keyPrefix)
    {
        lock (_routers)
        {
            if (_routers.TryGetValue(keyPrefix, out var router)) return router;
            router = _routers[keyPrefix] = new(Clusters, new(keyPrefix));
            Scheduler.Detach(CompleteMovesAsync, router);
            return router;
        }
    }

    /// <summary>
    /// Runs the background task that completes the moves of slices (hash partitions of the persistence IDs) between clusters, until the
    /// actor system terminates.
    /// </summary>
    private async Task CompleteMovesAsync(JournalRouter router)
    {
        using var stop = new CancellationTokenSource();
        var settling = new IdRecordMover(router).KeepCompletingMovesAsync(stop.Token);
        await _system.WhenTerminated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await stop.CancelAsync().ConfigureAwait(false);
        await settling.ConfigureAwait(false);
    }

    private QuorumStore Connect(JournalCluster cluster)
    {
        try
        {
            var client = new QuorumClient(RecordedEndpoints.Configure(cluster, _setup.ConfigureClient));
            _ = _system.WhenTerminated.ContinueWith(_ => client.Dispose(), TaskScheduler.Default);
            LostState.Follow(client.Store, mayBeRestored: !_connectedNames.TryAdd(cluster.Name, true));
            return client.Store;
        }
        catch (Exception e) when (e is not QuorumException)
        {
            throw new QuorumException(QuorumError.Refused, $"its client cannot be created: {e.Message}", e);
        }
    }
}
