using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Runs the Akka.Persistence queries over a journal that is sharded across clusters, by combining the <see cref="JournalQueries"/> of each
/// cluster. Events are ordered only within one persistence ID. When the assignment of IDs to clusters changes, a running query continues
/// from its position.
/// </summary>
internal sealed record MultiClusterQueries(JournalRouter Router, bool IsLive)
{
    /// <summary>The merger's key for the sequence that only signals a new map. The other keys are cluster numbers.</summary>
    private const int MapChangeKey = -1;

    /// <summary>The slices that are queried. The query for a single persistence ID ignores this.</summary>
    public SliceRange Slices { get; init; } = SliceRange.All;

    /// <inheritdoc cref="MultiClusterEventReader.ToleratesHoles"/>
    public bool ToleratesHoles { get; init; }

    /// <inheritdoc cref="IndexMerge.ReportsCatchingUp"/>
    public bool ReportsCatchingUp { get; init; }

    /// <inheritdoc cref="JournalQueries.ChangeSeen"/>
    public Action? ChangeSeen { get; init; }

    /// <inheritdoc cref="JournalQueries.PageEvents"/>
    public int PageEvents { get; init; } = 1;

    /// <inheritdoc cref="JournalQueries.ReadRetainedEvents"/>
    public Func<JournalClusterClient, long, long, CancellationToken, Task<List<FoundEvent>>>? ReadRetainedEvents { get; init; }

    /// <summary>Whether an index query that is behind reads its next page while the caller handles a full one.</summary>
    public bool ReadsAhead { get; init; }

    /// <inheritdoc cref="JournalQueries.Wake"/>
    public WakeSignal? Wake { get; init; }

    /// <inheritdoc cref="JournalMetadata.Repairs"/>
    public RepairCheck Repairs { get; init; }

    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByPersistenceIdAsync(
        string persistenceId, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await FindMapAsync(cancellationToken).AnyContext();
        await using var mapSubscription = IsLive ? Router.MapMonitor.Subscribe() : null;
        EventFingerprint lastReturned = default;
        while (from <= to)
        {
            var topology = Router.Topology!;
            await using var merger = new AsyncPageMerger<IEnumerable<FoundEvent>>(cancellationToken, topology.Outdated);
            merger.Add(0, token => ByPersistenceIdAsync(topology, persistenceId, from, to, lastReturned, token));
            IEnumerable<FoundEvent>? page = null;
            while (await TryAsync(async () => page = await merger.NextAsync().AnyContext(), cancellationToken).AnyContext())
            {
                if (merger.IsOutdated) break;
                if (page is null) yield break;
                List<FoundEvent> events = [.. page];
                if (events is [.., var last]) lastReturned = new(last.Event.SequenceNr, last.Event.WriterHash);
                from = Math.Max(from, lastReturned.SequenceNr + 1);
                yield return events;
            }
        }
    }

    /// <summary>Returns the events after a position that have a tag, or all of them if the tag is null.</summary>
    public async IAsyncEnumerable<IEnumerable<FoundEvent>> ByTagAsync(
        string? tag, JournalPosition position, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        position = position.For(Slices);
        await RetryAsync(() => RequireKnownAsync(position, cancellationToken), cancellationToken).AnyContext();
        await using var mapSubscription = IsLive ? Router.MapMonitor.Subscribe() : null;
        var hasReturned = false;
        while (true)
        {
            var topology = Router.Topology!;
            var queries = hasReturned && Repairs != RepairCheck.None ? this with { Repairs = RepairCheck.AfterOffset } : this;
            await using var merge = new IndexMerge(
                topology, position, (cluster, offset, token) => queries.Open(topology, cluster).ByTagAsync(tag, offset, token),
                cancellationToken, readAheadEvents: ReadsAhead ? PageEvents : null)
            {
                HasReturned = hasReturned, ReportsCatchingUp = ReportsCatchingUp,
            };
            if (!hasReturned && topology.Clusters.Length > 1) await RequireIssuedAsync(topology, merge, cancellationToken).AnyContext();
            while (await merge.NextAsync().AnyContext() is { } page) yield return page;
            if (!merge.IsOutdated) yield break;
            position = merge.Position;
            hasReturned = merge.HasReturned;
        }
    }

    /// <summary>
    /// Starts with the last <paramref name="count"/> events. Across several clusters, timestamps decide which events those are.
    /// </summary>
    public IAsyncEnumerable<IEnumerable<FoundEvent>> FromEndAsync(string? tag, int count) =>
        FromComputedStartAsync(tag, (start, token) => start.FromEndAsync(tag, count, token));

    /// <summary>
    /// Starts with the first event whose timestamp is at least <paramref name="ticks"/>. Every later event is returned too, whatever its
    /// timestamp, because writers' clocks differ.
    /// </summary>
    public IAsyncEnumerable<IEnumerable<FoundEvent>> FromTimeAsync(string? tag, long ticks)
    {
        var hasBegun = false;
        return FromComputedStartAsync(tag, (start, token) => start.AtAsync(tag, ticks, token))
            .Select(page => page.Where(found => (hasBegun |= found.Event.Timestamp >= ticks) || found.Event.Corruption is not null));
    }

    /// <summary>
    /// Returns the persistence IDs. Each ID is listed by the cluster in which it began, so a change of the map only adds clusters, without
    /// restarting the query.
    /// </summary>
    public async IAsyncEnumerable<IEnumerable<string>> PersistenceIdsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await FindMapAsync(cancellationToken).AnyContext();
        await using var mapSubscription = IsLive ? Router.MapMonitor.Subscribe() : null;
        await using var merger = new AsyncPageMerger<IEnumerable<string>>(cancellationToken, CancellationToken.None);
        Dictionary<int, JournalClusterClient> opened = [];
        JournalTopology? known = null;
        while (true)
        {
            if (known != Router.Topology) OpenNewClusters(known = Router.Topology!, merger, opened);
            if (await merger.NextAsync().AnyContext() is { } page) yield return page;
            else if (known == Router.Topology) yield break;
        }
    }

    private static async IAsyncEnumerable<IEnumerable<string>> WaitForNewerAsync(
        JournalTopology topology, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(topology.Outdated, cancellationToken);
        await Task.Delay(Timeout.InfiniteTimeSpan, Scheduler.Time, linked.Token).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        yield return [];
    }

    private Task RequireIssuedAsync(JournalTopology topology, IndexMerge merge, CancellationToken cancellationToken) =>
        merge.RequireIssuedAsync((cluster, offset) =>
            (this with { IsLive = false }).Open(topology, cluster).Metadata.RequireIssuedAsync(offset, cancellationToken));

    private void OpenNewClusters(
        JournalTopology topology, AsyncPageMerger<IEnumerable<string>> merger, Dictionary<int, JournalClusterClient> opened)
    {
        if (IsLive) merger.Add(MapChangeKey, token => WaitForNewerAsync(topology, token));
        foreach (var clusterIndex in topology.FindClusterIndexes(Slices))
        {
            var cluster = topology.Clusters[clusterIndex];
            if (opened.TryAdd(clusterIndex, cluster))
            {
                var queries = new JournalQueries(cluster.Store, Router.Keys, IsLive)
                {
                    Slices = Slices,
                    Metadata =
                        { CheckSliceAssignment = (found, token) => RetryAsync(() => Router.VerifyAsync(cluster, found, token), token) },
                };
                merger.Add(clusterIndex, queries.PersistenceIdsAsync);
            }
            else if (opened[clusterIndex].HasMap && opened[clusterIndex] != cluster)
            {
                throw new QuorumException(QuorumError.Refused, $"cluster '{cluster.Name}' has new endpoints. Start the query again");
            }
        }
    }

    /// <summary>
    /// Creates the queries for one cluster. By default, they return an empty page whenever they have caught up, which
    /// <see cref="IndexMerge"/> needs. Passing <paramref name="isLive"/> overrides <see cref="IsLive"/>, and also turns those pages off.
    /// </summary>
    private JournalQueries Open(JournalTopology topology, JournalClusterClient cluster, bool? isLive = null) =>
        new(cluster.Store, Router.Keys, isLive ?? IsLive)
    {
        Slices = Slices,
        ReportsCatchingUp = isLive is null,
        ChangeSeen = ChangeSeen,
        PageEvents = PageEvents,
        Wake = Wake,
        ReadRetainedEvents = ReadRetainedEvents is { } read ? (after, last, token) => read(cluster, after, last, token) : null,
        Metadata =
        {
            Repairs = Repairs,
            SharedRead = isLive ?? IsLive ? cluster.SharedMetadataRead : null,
            CheckSliceAssignment = (found, token) => RetryAsync(() => Router.ConfirmAsync(topology, cluster, found, token), token),
        },
    };

    private async IAsyncEnumerable<IEnumerable<FoundEvent>> ByPersistenceIdAsync(
        JournalTopology topology, string persistenceId, long from, long to, EventFingerprint lastReturned,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        var owner = Open(topology, topology.GetOwner(id));
        if (topology.Map is not null)
        {
            var reader = new MultiClusterEventReader(Router, isUrgent: false) { ToleratesHoles = ToleratesHoles };
            var location = await reader.FindAsync(id, cancellationToken).AnyContext();
            // When an operator accepts a restored cluster back into the journal, the map changes, and a live query restarts at this point.
            // Check that the event it returned last has survived the restore.
            if (IsLive && !await reader.HasAsync(location, lastReturned, cancellationToken).AnyContext())
            {
                throw new UnknownOffsetException(
                    $"'{persistenceId}' was erased or restored, so it may now have other events up to number {lastReturned.SequenceNr}. "
                    + "Read it from the start.",
                    lastReturned.SequenceNr, resumeOffset: 0);
            }

            var highest = location.Record.Head;
            await foreach (var page in reader.ReadAsync(location, from, Math.Min(to, highest), cancellationToken).AnyContext())
                yield return page.Select(stored => new FoundEvent(stored.SequenceNr, persistenceId, stored));

            // Continue in the ID's current cluster to wait for new events, or to report that the ID is being erased.
            if (!location.Record.IsErasing && (!IsLive || highest >= to)) yield break;
            from = Math.Max(from, highest + 1);
            owner.KnownHighest = highest;
        }

        await foreach (var page in owner.ByPersistenceIdAsync(persistenceId, from, to, cancellationToken).AnyContext()) yield return page;
    }

    private async IAsyncEnumerable<IEnumerable<FoundEvent>> FromComputedStartAsync(
        string? tag, Func<IndexStart, CancellationToken, Task<JournalPosition>> find,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var start = JournalPosition.Start;
        await RetryAsync(FindAsync, cancellationToken).AnyContext();
        await foreach (var page in ByTagAsync(tag, start, cancellationToken).AnyContext()) yield return page;

        async Task FindAsync() => start = await Router.RunAsync(
            topology => find(new(topology, Slices, cluster => Open(topology, cluster, isLive: false)), cancellationToken),
            cancellationToken).AnyContext();
    }

    /// <summary>
    /// Verifies that the journal has as many clusters and moves (reassignments of slices) as a position refers to. The position can come
    /// from a process with a newer map, so this asks each cluster for its map before it fails.
    /// </summary>
    private async Task RequireKnownAsync(JournalPosition position, CancellationToken cancellationToken)
    {
        QuorumException? failure = null;
        for (var clusterIndex = 0; ; clusterIndex++)
        {
            var topology = await Router.GetTopologyAsync(cancellationToken).AnyContext();
            if (position.Offsets.Length <= topology.Clusters.Length && position.PassedMoves <= (topology.Map?.SealedMoves ?? 0)) return;
            if (clusterIndex == topology.Clusters.Length) break;
            try
            {
                await Router.VerifyAsync(topology.Clusters[clusterIndex], cancellationToken).AnyContext();
            }
            catch (QuorumException e)
            {
                failure = e;
            }
        }

        throw failure as Exception ?? new UnknownOffsetException(
            $"The journal '{Router.Keys.Prefix}' has fewer clusters or moves than the offset {position}. The offset belongs to another "
            + $"journal, or cluster '{JournalMap.FirstClusterName}' was restored from a time before the journal grew.",
            position.GetOffset(0), resumeOffset: 0);
    }

    private Task FindMapAsync(CancellationToken cancellationToken) =>
        RetryAsync(() => Router.GetTopologyAsync(cancellationToken).AsTask(), cancellationToken);

    private async Task RetryAsync(Func<Task> step, CancellationToken cancellationToken)
    {
        while (!await TryAsync(step, cancellationToken).AnyContext()) cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Runs a step. If a live query meets a temporarily unavailable cluster, this pauses and returns false, so that the caller retries.
    /// </summary>
    private async Task<bool> TryAsync(Func<Task> step, CancellationToken cancellationToken)
    {
        try
        {
            await step().AnyContext();
            return true;
        }
        catch (QuorumException e) when (IsLive && e.IsTemporary)
        {
            await Backoff.Patient().DelayAsync(cancellationToken).AnyContext();
            return false;
        }
    }
}
