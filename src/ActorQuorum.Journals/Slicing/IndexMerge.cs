using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads an index of all clusters, under one version of the map. A cluster's events follow only after those that its slices had in
/// earlier clusters. The view has all seals that these events depend on, so one pass over each earlier cluster covers them. A cluster
/// with a newer map returns nothing more. The caller then begins again from <see cref="Position"/>.
/// </summary>
/// <param name="view">The map.</param>
/// <param name="start">Where to begin.</param>
/// <param name="open">Queries a cluster from an offset. An empty page says that the query has caught up.</param>
/// <param name="cancellationToken">Stops the query.</param>
internal sealed class IndexMerge(
    JournalView view, JournalPosition start, Func<JournalPart, long, CancellationToken, IAsyncEnumerable<IEnumerable<FoundEvent>>> open,
    CancellationToken cancellationToken) : IAsyncDisposable
{
    private readonly Feeds<IEnumerable<FoundEvent>> _feeds = new(cancellationToken, view.Outdated);
    private readonly List<int> _waiting = view.FindClusters(start.Slices);
    private readonly HashSet<int> _caughtUp = [];
    private readonly List<SliceMove> _moves = view.Map is { } map ? [.. map.Moves.Take(map.SealedMoves)] : [];

    public JournalPosition Position { get; private set; } = start;

    /// <inheritdoc cref="Feeds{T}.IsOutdated"/>
    public bool IsOutdated => _feeds.IsOutdated;

    /// <summary>Whether an offset alone says where to resume. Programs from the time of one cluster rely on that.</summary>
    private bool IsPlain => view.Map is null && Position.Slices == SliceRange.All;

    /// <summary>Returns null at the end, or when the map has changed.</summary>
    public async Task<List<FoundEvent>?> NextAsync()
    {
        while (true)
        {
            OpenReadyClusters();
            if (await ReadPageAsync().AnyContext() is not { } page) return null;
            List<FoundEvent> events = [.. page];
            if (events.Count > 0) return Advance(events);
            _caughtUp.Add(_feeds.Key);
        }
    }

    public ValueTask DisposeAsync() => _feeds.DisposeAsync();

    private bool Concerns(SliceMove move) => move.Slices.Any(Position.Slices.Contains);

    private bool IsPassed(SliceMove move) => !move.LeavesData || !Concerns(move) || _caughtUp.Contains(move.From);

    /// <summary>All moves to a cluster come before those from it, so no clusters wait for each other.</summary>
    private void OpenReadyClusters()
    {
        var passed = Position.PassedMoves;
        while (passed < _moves.Count && IsPassed(_moves[passed])) passed++;
        if (passed > Position.PassedMoves) Position = Position with { PassedMoves = passed };
        foreach (var cluster in _waiting.FindAll(cluster => !_moves.Skip(passed).Any(move => move.To == cluster && Concerns(move))))
        {
            _waiting.Remove(cluster);
            _feeds.Add(cluster, token => open(view.Parts[cluster], Position.GetOffset(cluster), token));
        }
    }

    private List<FoundEvent> Advance(List<FoundEvent> events)
    {
        for (var i = IsPlain ? events.Count - 1 : 0; i < events.Count; i++)
        {
            Position = Position.With(_feeds.Key, events[i].Offset);
            if (!IsPlain) events[i] = events[i] with { Position = Position };
        }

        return events;
    }

    private async Task<IEnumerable<FoundEvent>?> ReadPageAsync()
    {
        try
        {
            return await _feeds.NextAsync().AnyContext();
        }
        catch (UnknownOffsetException unknown) when (!IsPlain)
        {
            var resume = unknown.ResumeOffset > 0 ? Position.With(_feeds.Key, unknown.ResumeOffset).ToString() : null;
            var advice = resume is null
                ? "It belongs to another journal, or to events that a restore has lost. Start again without an offset."
                : $"The reader has seen events that a restore has lost. Rebuild its result without an offset, or continue from {resume}.";
            var message = $"The cluster '{view.Parts[_feeds.Key].Name}' has not issued its part of the offset {Position}. {advice}";
            throw new UnknownOffsetException(message, unknown.Offset, resumeOffset: 0) { ResumeText = resume };
        }
    }
}
