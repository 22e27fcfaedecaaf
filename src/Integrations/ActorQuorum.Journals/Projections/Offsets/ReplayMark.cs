using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The high-water mark of a projection: the furthest positions that it had reached before it was rewound, for example by a rebuild. A batch
/// below the mark is a replay. The key exists only after a rewind.
/// </summary>
internal sealed class ReplayMark(QuorumStore store, string offsetPrefix)
{
    private readonly string _key = $"{offsetPrefix.TrimEnd('/')}-reached";

    /// <summary>Returns positions for all slices.</summary>
    public async Task<List<JournalPosition>> ReadAsync(CancellationToken cancellationToken) =>
        Parse(await store.GetAsync(_key, cancellationToken: cancellationToken).AnyContext());

    /// <summary>Raises the mark of some consecutive slices. Call it before their offsets are rewound.</summary>
    public async Task RaiseAsync(List<JournalPosition> reached, CancellationToken cancellationToken)
    {
        if (!reached.HasProgress) return;
        while (true)
        {
            var entry = await store.GetAsync(_key, cancellationToken: cancellationToken).AnyContext();
            var raised = Parse(entry).RaiseTo(reached);
            var write = new StoreTransaction().WhenUnchanged(_key, entry?.ModRevision ?? 0).Put(_key, string.Join(' ', raised.Merge()));
            if ((await store.CommitAsync(write, cancellationToken).AnyContext()).IsCommitted) return;
        }
    }

    /// <summary>A corrupt value counts as no mark, because no operator's command could replace it.</summary>
    private static List<JournalPosition> Parse(StoreEntry? entry)
    {
        List<JournalPosition> positions = [.. $"{entry?.Value}".Split(' ').Select(JournalPosition.Parse).OfType<JournalPosition>()];
        return positions.CoverAllSlices ? positions : [JournalPosition.Start];
    }
}
