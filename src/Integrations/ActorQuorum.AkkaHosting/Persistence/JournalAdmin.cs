using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Client;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Administers an Akka.Persistence journal that is stored in ActorQuorum: it erases persistence IDs, and manages the clusters over which
/// the journal is sharded. Every method is safe to retry after an interruption.
/// </summary>
/// <remarks>
/// A journal is divided into 1,024 slices (hash partitions of the persistence IDs), and each slice is written to one cluster.
/// </remarks>
public sealed class JournalAdmin
{
    private const string NoSnapshots = "akka.persistence.no-snapshot-store";
    private const string LocalSnapshots = "akka.persistence.snapshot-store.local";

    private static readonly TimeSpan s_statusTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_pluginTimeout = TimeSpan.FromMinutes(2);

    private readonly PluginConnections _connections;
    private readonly ActorSystem _system;

    /// <summary>The plugin ID of the default snapshot store if it is not ActorQuorum's, or null.</summary>
    private readonly string? _foreignSnapshots;

    /// <summary>
    /// The routers, which map persistence IDs to clusters: the journal's, followed by the snapshot store's if it has a different key
    /// prefix.
    /// </summary>
    private readonly List<JournalRouter> _routers;

    /// <summary>Manages the journal and the snapshot store of one instance of the plugins.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="identifier">The <see cref="QuorumPersistenceOptions.Identifier"/>.</param>
    /// <exception cref="ArgumentException">The system has no such plugins.</exception>
    public JournalAdmin(ActorSystem system, string identifier = PluginSettings.DefaultIdentifier)
    {
        ArgumentNullException.ThrowIfNull(system);
        var config = system.Settings.Config;
        if (!config.HasPath($"{PluginSettings.JournalSection}.{identifier}"))
            throw new ArgumentException($"The system has no journal '{identifier}': call WithQuorumPersistence().", nameof(identifier));
        _connections = PluginConnections.Of(system);
        _system = system;
        var snapshots = config.GetString($"{PluginSettings.SnapshotSection}.plugin", "");
        var isDefault = config.GetString($"{PluginSettings.JournalSection}.plugin") == $"{PluginSettings.JournalSection}.{identifier}";
        if (isDefault && snapshots is not ("" or NoSnapshots) && snapshots != $"{PluginSettings.SnapshotSection}.{identifier}")
            _foreignSnapshots = snapshots;
        _routers =
        [
            .. new[] { PluginSettings.JournalSection, PluginSettings.SnapshotSection }
                .Where(section => config.HasPath($"{section}.{identifier}"))
                .Select(section => new PluginSettings(config.GetConfig($"{section}.{identifier}"), section).KeyPrefix)
                .Distinct().Select(_connections.GetRouter),
        ];
    }

    /// <summary>Returns the journal's clusters and whether each can serve it, waiting up to 5 seconds for a response.</summary>
    /// <param name="cancellationToken">Stops the wait.</param>
    /// <returns>The clusters, in the order in which they were added.</returns>
    /// <exception cref="QuorumException">The assignment of slices to clusters could not be read from any cluster.</exception>
    public async Task<IReadOnlyList<JournalClusterStatus>> GetClustersAsync(CancellationToken cancellationToken = default) =>
        await JournalStatusPoll.RunAsync(_routers[0], s_statusTimeout, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Adds a cluster to the journal and assigns it a share of the slices, while the actors keep running. Stored events stay where they
    /// are. If the journal already has a cluster of this name, the call only completes unfinished moves, so every replica of your
    /// application can call it at startup.
    /// </summary>
    /// <param name="name">
    /// The cluster's name. If you pass no endpoints, every replica must configure this name in its <see cref="JournalClusters"/>.
    /// </param>
    /// <param name="endpoints">The cluster's client addresses, such as <c>10.0.1.1:2391,10.0.1.2:2391</c>, or null.</param>
    /// <param name="relieves">
    /// The name of a cluster whose slices all move to the new cluster, for example because it is full. If null, each cluster contributes
    /// some slices.
    /// </param>
    /// <param name="cancellationToken">Stops the work.</param>
    /// <returns>The journal's clusters.</returns>
    /// <exception cref="QuorumException">A cluster does not respond, or the new cluster already has data of this journal.</exception>
    public async Task<IReadOnlyList<JournalClusterStatus>> AddClusterAsync(
        string name, string? endpoints = null, string? relieves = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);

        // Validate the addresses. The constructor parses them without connecting.
        if (endpoints is not null) new QuorumClient(endpoints).Dispose();
        foreach (var router in _routers)
        {
            var adding = new JournalGrowth(router).AddAsync(name, endpoints ?? "", relieves, cancellationToken);
            await AddErrorContextAsync(adding, "add the cluster", name).ConfigureAwait(false);
        }

        return JournalStatusPoll.Describe(_routers[0].Topology!);
    }

    /// <summary>
    /// Accepts that a cluster was restored from a backup or replaced, so that it serves its slices again without the events that it has
    /// lost.
    /// </summary>
    /// <param name="name">The cluster's name.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    /// <returns>A task that completes when the cluster serves the journal again.</returns>
    /// <exception cref="QuorumException">A cluster does not respond, or the name refers to a different cluster.</exception>
    public async Task AcceptClusterAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        foreach (var router in _routers)
        {
            // Each cluster stores a copy of the map that assigns slices to clusters. A restored cluster's copy is outdated, and the usual
            // router would reject it, so use a router that accepts any map.
            var tolerant = new JournalRouter(_connections.Clusters, router.Keys) { AcceptsAnyMap = true };
            if (router.Topology?.Map is { } known) await tolerant.AdoptAsync(known).ConfigureAwait(false);
            var growth = new JournalGrowth(tolerant) { KnowsOriginal = router.Topology?.Map is not null };
            var accepting = growth.AcceptAsync(name, endpoints: null, cancellationToken);
            await AddErrorContextAsync(accepting, "accept the cluster", name).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Permanently removes a persistence ID with its events, snapshots and index entries. It stops the ID's actor if that runs in this
    /// actor system, so an actor cannot await its own erasure. Stop an actor in another process first, because it responds from its memory
    /// until its next write, snapshot or delete. If another plugin is the default snapshot store, the ID's snapshots are also deleted
    /// there.
    /// </summary>
    /// <remarks>
    /// The call first waits up to 15 seconds until the running projections have handled the ID's events. It then erases the ID in any
    /// case, and lists the projections that are still behind in <see cref="ErasedId.OvertakenProjections"/>. Each projection receives a
    /// notice through <see cref="QuorumProjectionOptions.OnErased"/>, possibly after the call has returned.
    /// </remarks>
    /// <param name="persistenceId">The persistence ID. It can begin again at sequence number 1 afterwards.</param>
    /// <param name="waitForFiles">
    /// Whether to wait until the data is physically removed from every member. This makes each member rewrite all its files, and the call
    /// waits for members that are down. Concurrent calls share most of this work.
    /// </param>
    /// <param name="cancellationToken">Stops the work, or the wait.</param>
    /// <returns>How much was removed, and where copies of the data can remain.</returns>
    /// <exception cref="QuorumException">A cluster does not respond, or the actor is still writing.</exception>
    public async Task<ErasedId> EraseAsync(string persistenceId, bool waitForFiles = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);

        // Skip Akka's local snapshot store if its directory does not exist. It then has no snapshots, and would fail to start if it cannot
        // create the directory.
        var hasForeign = _foreignSnapshots is not null
            && (_foreignSnapshots != LocalSnapshots || Directory.Exists(_system.Settings.Config.GetString($"{LocalSnapshots}.dir")));
        var erased = await AddErrorContextAsync(RunAsync(), "erase", persistenceId).ConfigureAwait(false);
        foreach (var name in erased.OvertakenProjections)
            _system.Log.Warning("The projection {0} had not handled all events of an erased ID. See `aq journal projections`.", name);
        return erased;

        async Task<ErasedId> RunAsync()
        {
            // Test the other snapshot plugin first, by deleting an unused ID. If that plugin is broken, the call then fails before it has
            // begun to erase the real ID, which could not recover while half erased.
            if (hasForeign) await DeleteAsync($"probe-{Scheduler.NewId()}", "This call has erased nothing").ConfigureAwait(false);
            var eraser = new IdEraser(_routers[0], persistenceId)
            {
                Snapshots = _routers.ElementAtOrDefault(1),
                EraseExternalSnapshotsAsync = RemoveOtherCopiesAsync,
            };
            try
            {
                return await eraser.EraseAsync(waitForFiles, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                // The erasure may have failed just after it blocked the ID, or an actor's recovery may have overlapped with its start.
                await _connections.LostState.CheckAsync(_routers[0], persistenceId).ConfigureAwait(false);
            }
        }

        // This runs while the ID cannot recover, so an actor that is started again does not get the old state back.
        Task RemoveOtherCopiesAsync()
        {
            _connections.LostState.StopErased(_routers[0], persistenceId);
            return hasForeign ? DeleteAsync(persistenceId, "The ID cannot recover until it is erased") : Task.CompletedTask;
        }

        async Task DeleteAsync(string id, string consequence)
        {
            if (await TryDeleteForeignSnapshotsAsync(id, cancellationToken).ConfigureAwait(false) is not { } cause) return;
            var problem = $"{_foreignSnapshots} cannot delete the snapshots: {cause.Message.TrimEnd('.')}";
            throw new QuorumException(QuorumError.Refused, $"{problem}. {consequence}, so repair that plugin and retry", cause);
        }
    }

    /// <summary>Deletes a persistence ID's snapshots from the other plugin. Returns that plugin's error, or null on success.</summary>
    private async Task<Exception?> TryDeleteForeignSnapshotsAsync(string persistenceId, CancellationToken cancellationToken)
    {
        var plugin = Akka.Persistence.Persistence.Instance.Apply(_system).SnapshotStoreFor(_foreignSnapshots);
        var delete = new DeleteSnapshots(persistenceId, SnapshotSelectionCriteria.Latest);
        try
        {
            return (await plugin.Ask(delete, s_pluginTimeout, cancellationToken).ConfigureAwait(false) as DeleteSnapshotsFailure)?.Cause;
        }
        catch (AskTimeoutException timeout)
        {
            return timeout;
        }
    }

    private static async Task<T> AddErrorContextAsync<T>(Task<T> work, string action, string name)
    {
        try
        {
            return await work.ConfigureAwait(false);
        }
        catch (QuorumException e)
        {
            throw new QuorumException(e.Error, $"Cannot {action} '{name}': {e.Message.TrimEnd('.')}.", e);
        }
    }
}
