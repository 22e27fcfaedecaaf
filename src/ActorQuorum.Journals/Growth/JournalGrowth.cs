using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Growth;

/// <summary>
/// Adds a cluster to a journal, and takes a restored one back (docs/internals/journal-clusters.md). Each step follows from the newest
/// map alone. So the work can stop anywhere, and several processes can do it at once.
/// </summary>
internal sealed class JournalGrowth(JournalRouter router)
{
    /// <summary>The endpoints that a new map records for the first cluster.</summary>
    public string FirstEndpoints { get; init; } = "";

    /// <summary>Whether this process has got the map from a cluster that served the journal.</summary>
    public bool KnowsOriginal { get; init; }

    private JournalView View => router.Current!;

    /// <summary>Returns the map in which the cluster has all its slices, and the records of their ids.</summary>
    /// <param name="name">The new cluster's name.</param>
    /// <param name="endpoints">Its endpoints for programs that do not name it. They can be empty.</param>
    /// <param name="relieves">The cluster that hands over all its slices, or null for an even share of all.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    public async Task<JournalMap> AddAsync(string name, string endpoints, string? relieves, CancellationToken cancellationToken)
    {
        if (!PersistenceKeys.IsName(name)) throw Refuse($"'{name}' is not a valid cluster name: {PersistenceKeys.NameRule}");
        if (name == JournalMap.FirstName) throw Refuse($"'{name}' is reserved for the journal's original cluster. Choose another name");
        RequireShort(endpoints);
        RequireShort(FirstEndpoints);
        for (var step = 0; step < JournalRouter.MaxAttempts; step++)
        {
            var map = (await router.RequireAllAsync(cancellationToken).AnyContext()).Map;
            if (map?.NextMove is not null) await FinishMovesAsync(cancellationToken).AnyContext();
            else if (map?.Find(name) >= 0) return await SettleAsync(cancellationToken).AnyContext();
            else await PlanAsync(map, new(0, name, endpoints), relieves, cancellationToken).AnyContext();
        }

        throw JournalRouter.TooManyChanges();
    }

    /// <summary>Lets a restored or empty cluster serve its slices again. It first gets all seals that it has lost.</summary>
    /// <param name="name">The cluster's name.</param>
    /// <param name="endpoints">Its new endpoints, or null.</param>
    /// <param name="cancellationToken">Stops the work.</param>
    public async Task<JournalMap> AcceptAsync(string name, string? endpoints, CancellationToken cancellationToken)
    {
        RequireShort(endpoints ?? "");

        // Any cluster can be the only one that knows of a seal.
        var (view, failures) = await router.SurveyAsync(part => router.LearnAsync(part, cancellationToken), cancellationToken).AnyContext();
        if (Array.Find(failures, failure => failure is not null) is { } failed) throw failed;
        var map = view.Map
            ?? throw Refuse($"the journal '{router.Keys.Prefix}' has no map here. If it had several clusters, connect to another one");
        var number = FindCluster(map, name);
        await CopyCheck.RequireNoCopyAsync(router, view, name, endpoints is not null || KnowsOriginal, cancellationToken).AnyContext();
        var isReplacement = !await CopyCheck.IsServingAsync(view.Parts[number], cancellationToken).AnyContext();
        await view.Parts[number].ChangeAsync(MapStep.Rejoin, map, cancellationToken).AnyContext();
        if (await router.LearnAsync(view.Parts[number], cancellationToken).AnyContext() is null)
            throw ClusterErrors.ForeignData(view.Parts[number]);

        // Running programs can know of a seal that no cluster has kept. It must be made again before the cluster takes writes.
        await FinishMovesAsync(cancellationToken).AnyContext();
        if (endpoints is not null && View.Map is { NextMove: null } settled && settled.Clusters[number].Endpoints != endpoints)
            await DecideAsync(View.Parts[0], MapStep.Update, settled.WithEndpoints(number, endpoints), cancellationToken).AnyContext();
        if (isReplacement) await OutdateFormerAsync(cancellationToken).AnyContext();
        await DecideAsync(View.Parts[number], MapStep.Accept, View.Map!, cancellationToken).AnyContext();
        await router.VerifyAsync(View.Parts[number], cancellationToken).AnyContext();
        return await SpreadAsync(cancellationToken).AnyContext();
    }

    private static QuorumException Refuse(string problem) => new(QuorumError.Refused, problem);

    private static void RequireShort(string endpoints)
    {
        if (endpoints.Length > JournalMap.MaxEndpointsLength)
            throw Refuse($"the endpoints of a cluster can have at most {JournalMap.MaxEndpointsLength} characters. Pass fewer");
    }

    private static int FindCluster(JournalMap map, string name) => map.Find(name) is >= 0 and var number
        ? number
        : throw Refuse($"the journal has no cluster '{name}', only {string.Join(", ", map.Clusters.Select(next => $"'{next.Name}'"))}");

    private static long NewId() => (long)(Scheduler.NewId() | 1);

    /// <summary>Takes the next step before the moves. It checks the new cluster before it changes anything.</summary>
    private async Task PlanAsync(JournalMap? stored, JournalCluster wanted, string? relieves, CancellationToken cancellationToken)
    {
        var map = stored ?? JournalMap.Create(new(NewId(), JournalMap.FirstName, FirstEndpoints));
        int? relieved = relieves is null ? null : FindCluster(map, relieves);
        if (relieved is { } source && !map.GetSlicesOf(source).Any()) throw Refuse($"cluster '{relieves}' has no slices left to move");
        if (map.Clusters.Length == JournalMap.MaxClusters) throw Refuse($"a journal can have at most {JournalMap.MaxClusters} clusters");
        var added = router.Open(wanted with { Id = NewId() });
        var hasData = await added.HasDataAsync(cancellationToken).AnyContext();
        var share = added.FindShare((await added.ReadShareAsync(added.Unqueued, cancellationToken).AnyContext()).Found);

        // Another process may have begun the same work since the map was read.
        if (share is not null && (await router.RequireAllAsync(cancellationToken).AnyContext()).Version != (stored?.Version ?? 0)) return;
        if (share is null && hasData) throw ClusterErrors.ForeignData(added);
        if (share is not null && share.JournalId != map.JournalId) throw ClusterErrors.OtherJournal(added);
        if (share is not null && map.Find(share.Id) is >= 0 and var known)
            throw Refuse($"the endpoints of '{wanted.Name}' lead to cluster '{map.Clusters[known].Name}'. Start a new cluster for it");
        if (stored is null)
        {
            // This changes nothing, but it needs the same feature level and permission as the later steps.
            await added.ChangeAsync(MapStep.Update, map, cancellationToken).AnyContext();
            await router.Open(map.Clusters[0]).ChangeAsync(MapStep.Join, map, cancellationToken).AnyContext();
        }
        else if (share is null)
        {
            await added.ChangeAsync(MapStep.Join, map, cancellationToken).AnyContext();
        }
        else
        {
            // An interrupted run may have given it its share before a leap.
            if (map.Version - share.Version >= ReplacementCheck.Leap)
                await router.Open(wanted with { Id = share.Id }).ChangeAsync(MapStep.Update, map, cancellationToken).AnyContext();
            await Registration.CopyAllAsync(View.Parts[0], router.Open(wanted with { Id = share.Id }), cancellationToken).AnyContext();
            var planned = map.Plan(wanted with { Id = share.Id }, relieved);
            await DecideAsync(View.Parts[0], MapStep.Update, planned, cancellationToken).AnyContext();
        }
    }

    /// <summary>Leaves the former cluster two leaps behind. An emptied first cluster cannot decide them until its own turn.</summary>
    private async Task OutdateFormerAsync(CancellationToken cancellationToken)
    {
        var map = await SpreadAsync(cancellationToken).AnyContext();
        for (var skipped = 0L; skipped < ReplacementCheck.MissedVersions && map.NextMove is null; skipped += ReplacementCheck.Leap)
        {
            await View.Parts[0].ChangeAsync(MapStep.Update, map.SkipVersions(ReplacementCheck.Leap), cancellationToken).AnyContext();
            await router.LearnAsync(View.Parts[0], cancellationToken).AnyContext();
            map = await SpreadAsync(cancellationToken).AnyContext();
        }
    }

    private async Task FinishMovesAsync(CancellationToken cancellationToken)
    {
        while (View is { Map.NextMove: { } move } view)
        {
            // The plan must outlast a restore of the source, so that the seal can be made again.
            await view.Parts[move.To].ChangeAsync(MapStep.Update, view.Map, cancellationToken).AnyContext();
            await DecideAsync(view.Parts[move.From], MapStep.Seal, view.Map, cancellationToken).AnyContext();
            if (View == view) throw Refuse($"cluster '{view.Parts[move.From].Name}' has not sealed its slices. Run the command again");
            await View.Parts[move.To].ChangeAsync(MapStep.Update, View.Map!, cancellationToken).AnyContext();
        }
    }

    /// <summary>Sends a step, and adopts the map that the cluster has afterwards. Another process may have been faster.</summary>
    private async Task DecideAsync(JournalPart part, MapStep step, JournalMap map, CancellationToken cancellationToken)
    {
        await part.ChangeAsync(step, map, cancellationToken).AnyContext();
        _ = await router.LearnAsync(part, cancellationToken).AnyContext() ?? throw ClusterErrors.NoShare(part);
    }

    private async Task<JournalMap> SettleAsync(CancellationToken cancellationToken)
    {
        var map = await SpreadAsync(cancellationToken).AnyContext();
        await new RecordMover(router).SettleAsync(cancellationToken).AnyContext();
        return map;
    }

    private async Task<JournalMap> SpreadAsync(CancellationToken cancellationToken)
    {
        var view = View;
        await Task.WhenAll(view.Parts.Select(part => part.ChangeAsync(MapStep.Update, view.Map!, cancellationToken))).AnyContext();
        return view.Map!;
    }
}
