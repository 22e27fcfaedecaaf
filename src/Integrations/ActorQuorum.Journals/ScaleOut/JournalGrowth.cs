using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>Reconfigures a multi-cluster journal: adds a cluster, or accepts a restored cluster back.</summary>
/// <remarks>
/// <para>Persistence IDs are hashed into slices. Each cluster stores a copy of the versioned map that assigns slices to clusters, and its
/// own slice assignment, which lists the slices that it accepts writes for. A slice moves without its events: as in Delos (Balakrishnan et
/// al., 2020), the old cluster seals it and the new one continues it. Adding a cluster takes these steps:</para>
/// <list type="number">
/// <item>Join: the new cluster gets an assignment without slices.</item>
/// <item>Plan: the first cluster commits a map with the new cluster and the planned moves.</item>
/// <item>Seal: the source of each move stops accepting writes for the moved slices.</item>
/// <item>Copy: <see cref="IdRecordMover"/> copies each persistence ID's record to the new owner.</item>
/// </list>
/// <para>Each step is derived from the newest map alone, so the work can be interrupted at any point, and several processes can run it
/// concurrently.</para>
/// </remarks>
internal sealed class JournalGrowth(JournalRouter router)
{
    /// <summary>The endpoints that a new map records for the first cluster.</summary>
    public string FirstEndpoints { get; init; } = "";

    /// <summary>
    /// Whether this process obtained the map from a cluster that was serving the journal. If so, a restored cluster is known to be a
    /// replacement, and not a copy whose original is still running.
    /// </summary>
    public bool KnowsOriginal { get; init; }

    private JournalTopology Topology => router.Topology!;

    /// <summary>
    /// Adds a cluster, and returns the map once the cluster owns its slices and has the records of their persistence IDs.
    /// </summary>
    /// <param name="name">The new cluster's name.</param>
    /// <param name="endpoints">
    /// The endpoints to record in the map, for applications that do not configure this cluster. May be empty.
    /// </param>
    /// <param name="clusterToDrain">
    /// The cluster whose slices all move to the new one, or null to take an even share from every cluster.
    /// </param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<JournalMap> AddAsync(string name, string endpoints, string? clusterToDrain, CancellationToken cancellationToken)
    {
        if (!PersistenceKeys.IsName(name)) throw Reject($"'{name}' is not a valid cluster name: {PersistenceKeys.NameRule}");
        if (name == JournalMap.FirstClusterName)
            throw Reject($"'{name}' is reserved for the journal's original cluster. Choose another name");
        ValidateEndpointsLength(endpoints);
        ValidateEndpointsLength(FirstEndpoints);
        for (var step = 0; step < JournalRouter.MaxAttempts; step++)
        {
            // Finish any planned moves first. Then copy the records if the map has the cluster, and otherwise perform the next step of
            // adding it, which also assigns its ID.
            var map = (await router.RequireAllAsync(cancellationToken).AnyContext()).Map;
            if (map?.NextMove is not null) await SealPlannedMovesAsync(cancellationToken).AnyContext();
            else if (map?.Find(name) >= 0) return await MoveRecordsAsync(cancellationToken).AnyContext();
            else await PlanAsync(map, new(0, name, endpoints), clusterToDrain, cancellationToken).AnyContext();
        }

        throw JournalRouter.TooManyChanges();
    }

    /// <summary>
    /// Lets a restored or emptied cluster serve its slices again, after telling it which slices have moved away since its backup.
    /// </summary>
    /// <param name="name">The cluster's name.</param>
    /// <param name="endpoints">Its new endpoints, or null.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<JournalMap> AcceptAsync(string name, string? endpoints, CancellationToken cancellationToken)
    {
        ValidateEndpointsLength(endpoints ?? "");

        // Read the map of every cluster, because any one of them may be the only one that knows of a seal.
        var (topology, failures) = await router.PollAllAsync(
            cluster => router.RefreshMapAsync(cluster, cancellationToken), cancellationToken)
            .AnyContext();
        if (Array.Find(failures, failure => failure is not null) is { } failed) throw failed;
        var map = topology.Map
            ?? throw Reject($"the journal '{router.Keys.Prefix}' has no map here. If it had several clusters, connect to another one");
        var number = FindCluster(map, name);
        await RestoredCopyGuard.RequireNoCopyAsync(router, topology, name, endpoints is not null || KnowsOriginal, cancellationToken)
            .AnyContext();
        var isReplacement = !await RestoredCopyGuard.IsServingAsync(topology.Clusters[number], cancellationToken).AnyContext();
        await topology.Clusters[number].ChangeAsync(MapStep.Rejoin, map, cancellationToken).AnyContext();
        if (await router.RefreshMapAsync(topology.Clusters[number], cancellationToken).AnyContext() is null)
            throw ClusterErrors.ForeignData(topology.Clusters[number]);

        // A running application may have seen a seal that the restore has removed from every cluster, and may already write to the move's
        // destination. Seal all planned moves before the restored cluster accepts writes, so that no slice has two owners.
        await SealPlannedMovesAsync(cancellationToken).AnyContext();
        if (endpoints is not null && Topology.Map is { NextMove: null } settled && settled.Clusters[number].Endpoints != endpoints)
            await CommitStepAsync(Topology.Clusters[0], MapStep.Update, settled.WithEndpoints(number, endpoints), cancellationToken)
                .AnyContext();
        if (isReplacement) await FenceReplacedClusterAsync(cancellationToken).AnyContext();
        await CommitStepAsync(Topology.Clusters[number], MapStep.Accept, Topology.Map!, cancellationToken).AnyContext();
        await router.VerifyAsync(Topology.Clusters[number], cancellationToken).AnyContext();
        return await BroadcastMapAsync(cancellationToken).AnyContext();
    }

    private static QuorumException Reject(string problem) => new(QuorumError.Refused, problem);

    private static void ValidateEndpointsLength(string endpoints)
    {
        if (endpoints.Length > JournalMap.MaxEndpointsLength)
            throw Reject($"the endpoints of a cluster can have at most {JournalMap.MaxEndpointsLength} characters. Pass fewer");
    }

    private static int FindCluster(JournalMap map, string name)
    {
        var index = map.Find(name);
        if (index >= 0) return index;
        throw Reject($"the journal has no cluster '{name}', only {string.Join(", ", map.Clusters.Select(entry => $"'{entry.Name}'"))}");
    }

    /// <summary>Returns a random ID for a cluster. Setting the lowest bit keeps it from being zero, which stands for no ID.</summary>
    private static long NewId() => (long)(Scheduler.NewId() | 1);

    /// <summary>
    /// Validates the new cluster, and then performs the next missing step: creating the map, joining the new cluster, or planning the
    /// moves.
    /// </summary>
    private async Task PlanAsync(JournalMap? stored, JournalCluster newCluster, string? clusterToDrain, CancellationToken cancellationToken)
    {
        var map = stored ?? JournalMap.Create(new(NewId(), JournalMap.FirstClusterName, FirstEndpoints));
        int? drainedCluster = clusterToDrain is null ? null : FindCluster(map, clusterToDrain);
        if (drainedCluster is { } source && !map.GetSlicesOf(source).Any())
            throw Reject($"cluster '{clusterToDrain}' has no slices left to move");
        if (map.Clusters.Length == JournalMap.MaxClusters) throw Reject($"a journal can have at most {JournalMap.MaxClusters} clusters");
        var added = router.Open(newCluster with { Id = NewId() });
        var hasData = await added.HasDataAsync(cancellationToken).AnyContext();
        var assignment = added.FindAssignment(await added.ReadAssignmentAsync(cancellationToken).AnyContext());

        // Another process may have begun the same work since the map was read.
        if (assignment is not null && (await router.RequireAllAsync(cancellationToken).AnyContext()).Version != (stored?.Version ?? 0))
            return;

        // A cluster without a slice assignment must be empty. A cluster with one must have joined this journal in an unfinished run of this
        // command.
        if (assignment is null && hasData) throw ClusterErrors.ForeignData(added);
        if (assignment is not null && assignment.JournalId != map.JournalId) throw ClusterErrors.OtherJournal(added);
        var known = assignment is null ? -1 : map.Find(assignment.Id);
        if (known >= 0)
            throw Reject($"the endpoints of '{newCluster.Name}' lead to cluster '{map.Clusters[known].Name}'. Start a new cluster for it");
        if (stored is null)
        {
            // This update changes nothing, but fails early if the feature level or the permissions are insufficient for the later steps.
            await added.ChangeAsync(MapStep.Update, map, cancellationToken).AnyContext();
            await router.Open(map.Clusters[0]).ChangeAsync(MapStep.Join, map, cancellationToken).AnyContext();
        }
        else if (assignment is null)
        {
            await added.ChangeAsync(MapStep.Join, map, cancellationToken).AnyContext();
        }
        else
        {
            // An interrupted run may have joined this cluster before another cluster was replaced. A replacement advances the map's version
            // by large leaps, and a cluster that far behind is taken for a replaced one, so bring its version up to date.
            if (map.Version - assignment.Version >= ReplacementCheck.Leap)
                await router.Open(newCluster with { Id = assignment.Id }).ChangeAsync(MapStep.Update, map, cancellationToken).AnyContext();
            await ProjectionRegistration.CopyAllAsync(
                Topology.Clusters[0], router.Open(newCluster with { Id = assignment.Id }), cancellationToken)
                .AnyContext();
            var planned = map.Plan(newCluster with { Id = assignment.Id }, drainedCluster);
            await CommitStepAsync(Topology.Clusters[0], MapStep.Update, planned, cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Fences the old instance of a replaced cluster by advancing the map's version in two large leaps, so that the old instance is
    /// recognized as outdated if it ever returns. If the first cluster was emptied too, it cannot commit the leaps until it has been
    /// accepted itself.
    /// </summary>
    private async Task FenceReplacedClusterAsync(CancellationToken cancellationToken)
    {
        var map = await BroadcastMapAsync(cancellationToken).AnyContext();
        for (var skipped = 0L; skipped < ReplacementCheck.MissedVersions && map.NextMove is null; skipped += ReplacementCheck.Leap)
        {
            await Topology.Clusters[0].ChangeAsync(MapStep.Update, map.SkipVersions(ReplacementCheck.Leap), cancellationToken).AnyContext();
            await router.RefreshMapAsync(Topology.Clusters[0], cancellationToken).AnyContext();
            map = await BroadcastMapAsync(cancellationToken).AnyContext();
        }
    }

    private async Task SealPlannedMovesAsync(CancellationToken cancellationToken)
    {
        while (Topology is { Map.NextMove: { } move } topology)
        {
            // Store the plan in the destination first, so that the seal can be repeated after a restore of the source.
            await topology.Clusters[move.To].ChangeAsync(MapStep.Update, topology.Map, cancellationToken).AnyContext();
            await CommitStepAsync(topology.Clusters[move.From], MapStep.Seal, topology.Map, cancellationToken).AnyContext();
            if (Topology == topology)
                throw Reject($"cluster '{topology.Clusters[move.From].Name}' has not sealed its slices. Run the command again");
            await Topology.Clusters[move.To].ChangeAsync(MapStep.Update, Topology.Map!, cancellationToken).AnyContext();
        }
    }

    /// <summary>
    /// Sends a step to the cluster that commits it, and adopts that cluster's resulting map, which may be the result of a concurrent
    /// process.
    /// </summary>
    private async Task CommitStepAsync(JournalClusterClient cluster, MapStep step, JournalMap map, CancellationToken cancellationToken)
    {
        await cluster.ChangeAsync(step, map, cancellationToken).AnyContext();
        _ = await router.RefreshMapAsync(cluster, cancellationToken).AnyContext() ?? throw ClusterErrors.NoAssignment(cluster);
    }

    private async Task<JournalMap> MoveRecordsAsync(CancellationToken cancellationToken)
    {
        var map = await BroadcastMapAsync(cancellationToken).AnyContext();
        await new IdRecordMover(router).CompleteMovesAsync(cancellationToken).AnyContext();
        return map;
    }

    private async Task<JournalMap> BroadcastMapAsync(CancellationToken cancellationToken)
    {
        var topology = Topology;
        await Task.WhenAll(topology.Clusters.Select(cluster => cluster.ChangeAsync(MapStep.Update, topology.Map!, cancellationToken)))
            .AnyContext();
        return topology.Map!;
    }
}
