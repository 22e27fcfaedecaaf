using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Caches the map of one journal, and checks that each cluster is the one that the map means (docs/internals/journal-clusters.md). The
/// cache can be old at any time. A cluster then refuses the write, or shows a newer version after a read. Any thread can use this class.
/// </summary>
internal sealed class JournalRouter
{
    /// <summary>Each further attempt needs a newer map, and adding a cluster makes at most one version for each of the others.</summary>
    public const int MaxAttempts = 4 * JournalMap.MaxClusters;

    private static readonly TimeSpan s_lookAroundDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly ClusterLinks _links;
    private volatile JournalView? _view;
    private Task? _searching;
    private bool _isLookingAround;

    public JournalRouter(ClusterLinks links, PersistenceKeys keys)
    {
        _links = links;
        Keys = keys;
        Watch = new(this);

        // The only cluster refuses requests without a map as soon as there is one. So nothing needs to be read first.
        if (links.Names.SequenceEqual([JournalMap.FirstName])) _view = CreateUnmapped();
    }

    public PersistenceKeys Keys { get; }

    public MapWatch Watch { get; }

    /// <summary>
    /// Whether any map counts: that of a restored cluster, and the other clusters' if the first has none. It could lead to the clusters of
    /// another journal, or from a copy to its original. So only the tools that show and accept clusters set this.
    /// </summary>
    public bool TakesAnyMap { get; init; }

    public ClusterLinks Links => _links;

    /// <summary>Null until the map was searched.</summary>
    public JournalView? Current => _view;

    public static QuorumException TooManyChanges() =>
        new(QuorumError.Overloaded, $"the clusters have redirected this request {MaxAttempts} times. Check `aq journal clusters`");

    public ValueTask<JournalView> GetViewAsync(CancellationToken cancellationToken) =>
        _view is { } view ? new(view) : new(WaitForSearchAsync(cancellationToken));

    /// <summary>Runs some work, and repeats it whenever it finds its map outdated.</summary>
    public async Task<T> RunAsync<T>(Func<JournalView, Task<T>> work, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            try
            {
                return await work(await GetViewAsync(cancellationToken).AnyContext()).AnyContext();
            }
            catch (StaleRouteException)
            {
                // The newer map is known now.
            }
        }

        throw TooManyChanges();
    }

    /// <summary>
    /// Follows reads from a cluster of a journal with a map. It throws unless they came from the right cluster, and that cluster had
    /// sealed no more than the view says. Without a map, the cluster has checked the reads itself.
    /// </summary>
    public async Task ConfirmAsync(JournalView view, JournalPart part, CancellationToken cancellationToken)
    {
        if (!part.IsMapped) return;
        var (found, _) = await part.ReadShareAsync(part.Urgent, cancellationToken).AnyContext();
        await ConfirmAsync(view, part, found, cancellationToken).AnyContext();
    }

    /// <summary>Does the same for an answer that includes the share.</summary>
    public async Task ConfirmAsync(JournalView view, JournalPart part, RangeResponse found, CancellationToken cancellationToken)
    {
        if ((await VerifyAsync(part, found, cancellationToken).AnyContext())?.Version > view.Version) throw new StaleRouteException();
    }

    /// <summary>Reads a cluster's share, and adopts its map if that is newer. It throws if the cluster must not be used.</summary>
    public async Task<JournalShare?> VerifyAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        return await VerifyAsync(part, found, cancellationToken).AnyContext();
    }

    /// <summary>Does the same for an answer that includes the share.</summary>
    public async Task<JournalShare?> VerifyAsync(JournalPart part, RangeResponse found, CancellationToken cancellationToken)
    {
        try
        {
            var share = part.FindShare(found);
            var isRestored = share is not null && share.RaftId != part.GetRaftId(found);
            await LearnAsync(part, share, takesMap: !isRestored || TakesAnyMap, cancellationToken).AnyContext();
            if (isRestored && (part.IsMapped || !TakesAnyMap)) throw ClusterErrors.Restored(part);
            if (await part.Replacement.IsReplacedAsync(share, cancellationToken).AnyContext()) throw ClusterErrors.Replaced(part);
            return part.IsMapped ? part.Share = share ?? throw ClusterErrors.NoShare(part) : share;
        }
        catch (QuorumException e) when (e.Error == QuorumError.Refused)
        {
            LookAround();
            throw;
        }
    }

    /// <summary>Takes a cluster's map if that is newer than the view, and otherwise gives it the view's map.</summary>
    public async Task AgreeAsync(JournalView view, JournalPart part, CancellationToken cancellationToken)
    {
        var share = await VerifyAsync(part, cancellationToken).AnyContext();
        if (share?.Version < view.Version) await part.ChangeAsync(MapStep.Update, view.Map!, cancellationToken).AnyContext();
    }

    /// <summary>Like <see cref="VerifyAsync(JournalPart, CancellationToken)"/>, but a restored or empty cluster passes.</summary>
    public async Task<JournalShare?> LearnAsync(JournalPart part, CancellationToken cancellationToken)
    {
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        return await LearnAsync(part, part.FindShare(found), takesMap: true, cancellationToken).AnyContext();
    }

    /// <summary>Asks all clusters at once, until none has a newer map. Returns the error of each, by its number.</summary>
    public async Task<(JournalView View, QuorumException?[] Failures)> SurveyAsync(
        Func<JournalPart, Task> ask, CancellationToken cancellationToken)
    {
        while (true)
        {
            var view = await GetViewAsync(cancellationToken).AnyContext();
            var failures = await Task.WhenAll(view.Parts.Select(TryAsync)).AnyContext();
            if (view == _view) return (view, failures);
        }

        async Task<QuorumException?> TryAsync(JournalPart part)
        {
            try
            {
                await ask(part).AnyContext();
                return null;
            }
            catch (QuorumException e)
            {
                return e;
            }
        }
    }

    /// <summary>Returns the newest view, if all its clusters can be used.</summary>
    public async Task<JournalView> RequireAllAsync(CancellationToken cancellationToken)
    {
        var (view, failures) = await SurveyAsync(part => VerifyAsync(part, cancellationToken), cancellationToken).AnyContext();
        return Array.Find(failures, failure => failure is not null) is { } first ? throw first : view;
    }

    /// <summary>Returns the way to a cluster that need not be in the map.</summary>
    public JournalPart Open(JournalCluster cluster) => new(this, cluster, isMapped: true, OnMisroutedAsync, LookAround);

    /// <summary>Takes a map if it is newer.</summary>
    public Task AdoptAsync(JournalMap map)
    {
        JournalView? previous;
        lock (_gate)
        {
            previous = _view;
            if (map.Version <= previous?.Version) return Task.CompletedTask;
            _view = new(map, [.. map.Clusters.Select(next => previous?.Parts.FirstOrDefault(part => part.Cluster == next) ?? Open(next))]);
        }

        return previous?.EndAsync() ?? Task.CompletedTask;
    }

    private Task<JournalShare?> OnMisroutedAsync(JournalPart part) => VerifyAsync(part, CancellationToken.None);

    private JournalView CreateUnmapped() =>
        new(null, [new(this, new(0, JournalMap.FirstName, ""), isMapped: false, OnMisroutedAsync, LookAround)]);

    /// <summary>Asks all clusters for a newer map, one survey at a time. A cluster that fails may have moved to other endpoints.</summary>
    private void LookAround()
    {
        if (_view is not { Map: not null } view || Interlocked.Exchange(ref _isLookingAround, true)) return;
        _ = Scheduler.Run(async () =>
        {
            await Task.Delay(s_lookAroundDelay, Scheduler.Time).AnyContext();
            Task asking = Task.WhenAll(view.Parts.Select(part => VerifyAsync(part, CancellationToken.None)));
            await asking.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _isLookingAround, false);
        });
    }

    private async Task<JournalShare?> LearnAsync(JournalPart part, JournalShare? share, bool takesMap, CancellationToken cancellationToken)
    {
        if (share is null) return null;
        var known = _view!.Map;
        if (known is not null && share.JournalId != known.JournalId) throw ClusterErrors.OtherJournal(part);
        if (takesMap && share.Version > (known?.Version ?? 0))
        {
            var map = await part.ReadMapAsync(cancellationToken).AnyContext();
            await AdoptAsync(map?.JournalId == share.JournalId ? map : throw ClusterErrors.NoShare(part)).AnyContext();
        }

        return !part.IsMapped || share.Id == part.Cluster.Id ? share : throw ClusterErrors.Swapped(part, _view.Map!, share);
    }

    private async Task<JournalView> WaitForSearchAsync(CancellationToken cancellationToken)
    {
        Task searching;
        lock (_gate)
        {
            if (_searching is null or { IsFaulted: true }) _searching = Scheduler.Run(SearchAsync);
            searching = _searching;
        }

        await searching.WaitAsync(cancellationToken).AnyContext();
        return _view!;
    }

    private async Task SearchAsync()
    {
        List<JournalPart> named = [.. _links.Names.Select(name => Open(new(0, name, "")))];
        if (await MapSearch.FindAsync(named, TakesAnyMap).AnyContext() is { } map) await AdoptAsync(map).AnyContext();
        else _view = CreateUnmapped();
    }
}
