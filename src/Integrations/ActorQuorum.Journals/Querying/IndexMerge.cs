using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Querying;

/// <summary>
/// Merges an event index (all events, or one tag) of all clusters of a journal into one stream that keeps each persistence ID's events in
/// order.
/// </summary>
/// <remarks>
/// <para>A move reassigns slices (hash partitions of the IDs) to another cluster. Their earlier events stay in the source cluster, which
/// accepts no more writes for them, and those events must be returned first. The merge therefore starts reading a destination cluster only
/// after it has passed each move to that cluster, which means that it has read the move's source to its end once. The position counts these
/// moves as <c>PassedMoves</c>.</para>
/// <para>The merge is valid for one version of the map (the list of clusters and moves). If a cluster has a newer map, the merge ends, and
/// the caller starts a new one from <see cref="Position"/>.</para>
/// </remarks>
/// <param name="topology">The journal's clusters.</param>
/// <param name="start">The position to resume from.</param>
/// <param name="open">Queries a cluster from an offset. An empty page means that the query has caught up.</param>
/// <param name="cancellationToken">Cancels the query.</param>
/// <param name="readAheadEvents">After a page of at least this many events, the next is read while the caller works.</param>
internal sealed class IndexMerge(
    JournalTopology topology, JournalPosition start,
    Func<JournalClusterClient, long, CancellationToken, IAsyncEnumerable<IEnumerable<FoundEvent>>> open,
    CancellationToken cancellationToken, int? readAheadEvents = null) : IAsyncDisposable
{
    private static readonly TimeSpan s_validationTimeout = TimeSpan.FromSeconds(1);

    private readonly AsyncPageMerger<IEnumerable<FoundEvent>> _merger = new(cancellationToken, topology.Outdated)
    {
        ReadsAheadOf = page => readAheadEvents is { } count && page.Count() >= count,
    };

    private readonly List<int> _unopenedClusters = topology.FindClusterIndexes(start.Slices);
    private readonly int _clusterCount = topology.FindClusterIndexes(start.Slices).Count;
    private readonly HashSet<int> _caughtUp = [];

    /// <summary>The moves that have taken effect, oldest first. Moves that are only planned are left out.</summary>
    private readonly List<SliceMove> _moves = topology.Map is { } map ? [.. map.Moves.Take(map.SealedMoves)] : [];

    public JournalPosition Position { get; private set; } = start;

    /// <summary>
    /// Whether the query has returned events. If so, an error cannot suggest an offset to resume from, because it is unknown which of them
    /// the consumer has handled.
    /// </summary>
    public bool HasReturned { get; set; }

    /// <summary>Whether to return an empty list each time a cluster runs out of events, once all clusters have caught up.</summary>
    public bool ReportsCatchingUp { get; init; }

    /// <inheritdoc cref="AsyncPageMerger{T}.IsOutdated"/>
    public bool IsOutdated => _merger.IsOutdated;

    /// <summary>Whether a plain number suffices as the offset. Applications that were written for a single cluster rely on that.</summary>
    private bool UsesPlainOffsets => topology.Map is null && Position.Slices == SliceRange.All;

    /// <summary>
    /// Validates the starting offsets before any cluster returns events. A cluster that does not respond within a second is validated when
    /// it is read.
    /// </summary>
    public async Task RequireIssuedAsync(Func<JournalClusterClient, long, Task> require)
    {
        var clusterIndexes = _unopenedClusters.FindAll(clusterIndex => Position.GetOffset(clusterIndex) > 0);
        var checks = clusterIndexes.ConvertAll(clusterIndex => require(topology.Clusters[clusterIndex], Position.GetOffset(clusterIndex)));
        await Task.WhenAll(checks).WaitAsync(s_validationTimeout, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (clusterIndex, check) in clusterIndexes.Zip(checks))
            if (check.Exception?.InnerException is UnknownOffsetException unknown)
                throw Explain(unknown, clusterIndex);
    }

    /// <summary>Returns the next page of events, or null at the end or when the map has changed.</summary>
    public async Task<List<FoundEvent>?> NextAsync()
    {
        while (true)
        {
            OpenReadyClusters();
            if (await ReadPageAsync().AnyContext() is not { } page) return null;
            List<FoundEvent> events = [.. page];
            if (events.Count > 0) return Advance(events);
            _caughtUp.Add(_merger.Key);
            if (ReportsCatchingUp && _caughtUp.Count == _clusterCount) return events;
        }
    }

    public ValueTask DisposeAsync() => _merger.DisposeAsync();

    private bool AffectsQuery(SliceMove move) => move.Slices.Any(Position.Slices.Contains);

    /// <summary>Whether the query has returned every event that the move left in its source cluster.</summary>
    private bool IsPassed(SliceMove move) => !move.LeavesData || !AffectsQuery(move) || _caughtUp.Contains(move.From);

    /// <summary>
    /// Opens the clusters whose incoming moves have all been passed. Clusters cannot wait for each other in a cycle, because a cluster
    /// receives all its slices before any slice moves away from it.
    /// </summary>
    private void OpenReadyClusters()
    {
        var passed = Position.PassedMoves;
        while (passed < _moves.Count && IsPassed(_moves[passed])) passed++;
        if (passed > Position.PassedMoves) Position = Position with { PassedMoves = passed };
        foreach (var clusterIndex in _unopenedClusters.FindAll(
            clusterIndex => !_moves.Skip(passed).Any(move => move.To == clusterIndex && AffectsQuery(move))))
        {
            _unopenedClusters.Remove(clusterIndex);
            _merger.Add(clusterIndex, token => open(topology.Clusters[clusterIndex], Position.GetOffset(clusterIndex), token));
        }
    }

    /// <summary>
    /// Advances <see cref="Position"/> past the events, and gives each event the position after it. Plain offsets need only the last event.
    /// The merger's key is the number of the cluster that the events came from.
    /// </summary>
    private List<FoundEvent> Advance(List<FoundEvent> events)
    {
        for (var i = UsesPlainOffsets ? events.Count - 1 : 0; i < events.Count; i++)
        {
            Position = Position.With(_merger.Key, events[i].Offset);
            if (!UsesPlainOffsets) events[i] = events[i] with { Position = Position, ClusterIndex = _merger.Key };
        }

        HasReturned = true;
        return events;
    }

    private async Task<IEnumerable<FoundEvent>?> ReadPageAsync()
    {
        try
        {
            return await _merger.NextAsync().AnyContext();
        }
        catch (UnknownOffsetException unknown) when (!UsesPlainOffsets)
        {
            throw Explain(unknown, _merger.Key);
        }
    }

    /// <summary>
    /// Converts one cluster's error to an error for the whole position, including the position to resume from if that is known.
    /// </summary>
    private UnknownOffsetException Explain(UnknownOffsetException unknown, int clusterIndex)
    {
        var isKnown = unknown.ResumeOffset > 0 || (unknown.PrecedesAllEvents && topology.Map is not null);
        var resume = isKnown && !HasReturned ? Position.With(clusterIndex, unknown.ResumeOffset).ToString() : null;
        var advice = "It belongs to another journal, or to events that a restore has lost. Start again without an offset.";
        if (HasReturned) advice = "A restore has lost events. Start again from the offset that you have stored.";
        if (resume is not null)
            advice = $"The reader has seen events that a restore has lost. Rebuild the read model, or continue from {resume}.";
        var message = unknown.IsRepair
            ? QueryErrors.DescribeRepair($"{Position}", resume)
            : $"The cluster '{topology.Clusters[clusterIndex].Name}' has not issued its part of the offset {Position}. {advice}";
        return new(message, unknown.Offset, resumeOffset: 0) { ResumeText = resume, Cluster = clusterIndex };
    }
}
